package records

import (
	"context"
	"encoding/json"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/internal/transforms/linkquery"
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

// addCounts tells a link how many partitions the topics had after they were read.
func (f *fetching) addCounts() {
	if linkquery.Tagged(&f.q.UnknownTags) == nil {
		return
	}
	for i, out := range f.outs {
		if out.ErrorCode == 0 {
			out.UnknownTags.Set(linkquery.Tag, kbin.AppendInt32(nil, f.partitions.Count(f.req.Partitions[i].Topic)))
		}
	}
}
