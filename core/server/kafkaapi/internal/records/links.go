package records

import (
	"context"
	"encoding/json"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/stream/linkquery"
)

// maxQuestionBytes bounds a link's question, parts of which the broker keeps.
const maxQuestionBytes = 8 << 10

// answerLink adds the answer to a link's question to a topic of a ListOffsets response.
func (h *handlers) answerLink(ctx context.Context, question []byte, out *kmsg.ListOffsetsResponseTopic) error {
	var q linkquery.Question
	if len(question) > maxQuestionBytes || json.Unmarshal(question, &q) != nil {
		return kerr.InvalidRequest
	}
	answer, err := h.partitions.Answer(ctx, out.Topic, q)
	if err != nil {
		return err
	}
	text, err := json.Marshal(answer)
	out.UnknownTags.Set(linkquery.Tag, text)
	return err
}

// aliasWait bounds the delay that an unavailable schema registry adds to a link's fetch.
const aliasWait = 3 * time.Second

// describeTopics tells a link how the topics were after they were read.
func (f *fetching) describeTopics(ctx context.Context) {
	if linkquery.Tagged(&f.q.UnknownTags) == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, aliasWait)
	defer cancel()
	fields := map[string][]byte{}
	for i, out := range f.outs {
		if out.ErrorCode != 0 {
			continue
		}
		topic := f.req.Partitions[i].Topic
		if fields[topic] == nil {
			fields[topic] = f.partitions.Original(ctx, topic).Encode()
		}
		out.UnknownTags.Set(linkquery.Tag, fields[topic])
	}
}
