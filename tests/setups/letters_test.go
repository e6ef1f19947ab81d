package setups

import (
	"fmt"
	"slices"
	"strconv"

	client "github.com/wasmill/wasmill/sdk/client/go"
)

// replay replays the new dead letters of a node to its output. A second replay must find them all marked.
func (r *run) replay(n *node) {
	letters := slices.Concat(n.letters.log...)[n.done:]
	n.done += len(letters)
	from := r.now()
	for i, result := range r.replayResults(n, letters) {
		l := letters[i]
		in := input{message: l.message, partition: l.origin, replayed: true, from: from, until: never}
		in.firstStage, _ = strconv.Atoi(l.Stage)
		in.Stage, in.Time = "", replayTime
		in.receipt = map[string]receipt{"rejected": refused, "duplicate": repeated}[string(result.Outcome)]
		n.replayed, n.marked = append(n.replayed, in), append(n.marked, l.offset)
	}
	for _, result := range r.replayResults(n, letters) {
		if result.Outcome != "duplicate" {
			r.reporter(n.name)(checkLetters, "a second replay has the result %+v", result)
		}
	}
}

// replayResults runs one replay, and returns the result of each dead letter.
func (r *run) replayResults(n *node, letters []record) (results []client.ReplayedLetter) {
	id := fmt.Sprint(r.name, "-", r.now())
	for len(letters) > 0 && r.ctx.Err() == nil {
		r.until("replay the dead letters", func() error {
			request := client.Replay{ID: id, Destination: n.output.name, Offset: letters[0].offset, EndOffset: letters[len(letters)-1].offset + 1}
			res, err := client.ReplayDeadLetters(r.ctx, r.client, n.letters.name, 0, request)
			if r.heard(res); err != nil {
				return err
			}
			for _, result := range res.Results {
				if len(letters) == 0 || result.Offset != letters[0].offset {
					return permanent{fmt.Errorf("there is no dead letter for the result %+v", result)}
				}
				results, letters = append(results, result), letters[1:]
			}
			if res.Error != nil {
				return res.Error
			}
			return nil
		})
	}
	return results
}

// checkListing checks that each dead letter of a node is listed with its cause and marks, whether or not the stage that
// wrote it still exists.
func (r *run) checkListing(n *node) {
	letters := slices.Concat(n.letters.log...)
	for len(letters) > 0 && r.ctx.Err() == nil {
		r.until("list "+n.letters.name, func() error {
			page, err := client.ListDeadLetters(r.ctx, r.client, n.letters.name, 0, letters[0].offset)
			if err != nil {
				return err
			}
			if len(page.DeadLetters) == 0 {
				return fmt.Errorf("offset %d is not listed", letters[0].offset)
			}
			for _, got := range page.DeadLetters {
				if len(letters) == 0 {
					return permanent{fmt.Errorf("a consumer does not get %s", asJSON(got))}
				}
				r.compareLetter(n, got, letters[0])
				letters = letters[1:]
			}
			return nil
		})
	}
}

func (r *run) compareLetter(n *node, got client.DeadLetter, want record) {
	var marks []string
	if slices.Contains(n.marked, want.offset) {
		marks = []string{n.output.name}
	}
	c := got.Cause
	if r.heard(c); got.Offset != want.offset || !slices.Equal(got.ReplayedTo, marks) || c == nil ||
		string(c.Kind) != n.place.name || c.Topic != n.source.name || strconv.Itoa(c.Stage) != want.Stage || c.Message == "" {
		r.reporter(n.name)(checkLetters, "got %s, want offset %d from stage %s, replayed to %v", asJSON(got), want.offset, want.Stage, marks)
	}
}
