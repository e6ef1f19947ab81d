package derivestate

import (
	"context"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/stream/answers"
	"github.com/wasmill/wasmill/core/stream/derive"
)

// answerLogSuffix follows the name that the derivation's changelog would have.
const answerLogSuffix = "_answers"

// AnswerLogs implements derive.AnswerLogs.
type AnswerLogs struct{ Changelogs *Changelogs }

// Exists implements derive.AnswerLogs.
func (j AnswerLogs) Exists(id uint64) bool {
	return j.Changelogs.Topics.Meta.Image().Topic(topicOf(id)+answerLogSuffix) != nil
}

// Create implements derive.AnswerLogs. Only the tasks delete records.
func (j AnswerLogs) Create(ctx context.Context, d *metadata.Derivation, number int32) error {
	config := map[string]string{"retention.ms": "-1", "retention.bytes": "-1", "segment.bytes": "16777216"}
	return j.Changelogs.create(ctx, topicOf(d.ID)+answerLogSuffix, config, d, number)
}

// Open implements derive.AnswerLogs.
func (j AnswerLogs) Open(id uint64, number int32) (derive.AnswerLog, answers.Fetch, error) {
	return j.Changelogs.open(topicOf(id)+answerLogSuffix, number)
}
