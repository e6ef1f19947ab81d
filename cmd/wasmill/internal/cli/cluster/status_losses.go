package cluster

import (
	"fmt"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/transforms"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// Remedies for discarded records. The argument is the name of the derivation, the view or the pipeline's topic.
var discardRemedies = map[string]string{
	"derivation": "See 'wasmill derive get %[1]s'. Fix the stage, and remove on_error=drop so that it pauses instead. The source still has " +
		"the records; see 'wasmill derive replay --help'. 'wasmill derive resume %[1]s' accepts the loss.",
	"view": "See 'wasmill view get %[1]s'. The topic still has the records; fix the stage and read them again. " +
		"'wasmill view acknowledge %[1]s' ends this problem.",
	"pipeline": "See 'wasmill pipeline get %[1]s'. Fix the stage; on_error=reject or dead_letter prevents such losses. " +
		"'wasmill pipeline acknowledge %[1]s' accepts the loss.",
}

const missedRemedy = "Retention or a purge deleted the records, so only their producer can send them again. Raise the retention of " +
	"the source to prevent such losses. 'wasmill derive resume %[1]s' accepts the loss."

// discardRemedy returns the remedy for the most recent loss of an account.
func discardRemedy(what, name string, a *client.Account) string {
	if a.Missed.Records > 0 && !a.Missed.LastAt.Before(a.Discarded.LastAt) {
		return fmt.Sprintf(missedRemedy, name)
	}
	return fmt.Sprintf(discardRemedies[what], name)
}

func (h *Health) examineStop(v client.View) {
	if s := v.Stop; s != nil {
		h.Problems = append(h.Problems, problem{
			What: "view", Name: v.Name, Error: transforms.DescribeStop(s),
			Remedy: fmt.Sprintf("Change the view's stages, or omit the record for all readers with "+
				"'wasmill view skip %s --partition %d --offset %d'.", v.Name, s.Partition, s.Offset),
		})
	}
}
