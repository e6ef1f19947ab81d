package flows

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/flow"
)

func applied(t *testing.T, image *metadata.Image, commands ...metadata.Command) *metadata.Image {
	t.Helper()
	for _, c := range commands {
		var err error
		if image, _, err = metadata.Apply(image, metadata.Entry{At: time.Unix(1, 0), Command: c}); err != nil {
			t.Fatal(err)
		}
	}
	return image
}

// withTopics returns an image with a module, and the topics in0, out0, in1 and so on.
func withTopics(t *testing.T, pairs int) *metadata.Image {
	image := applied(t, metadata.NewImage(), metadata.AgreeVersion{Version: metadata.KnownVersion},
		metadata.AddModule{Name: "m", SHA256: strings.Repeat("0", 64), Size: 1, ABI: "wasmill/v1"})
	for n := range pairs {
		image = applied(t, image, metadata.CreateTopic{Name: fmt.Sprint("in", n), Partitions: 1}, metadata.CreateTopic{Name: fmt.Sprint("out", n), Partitions: 1})
	}
	return image
}

func stagesWith(text string) []metadata.Stage {
	return []metadata.Stage{{Module: "m", Config: json.RawMessage(fmt.Sprintf(`{"text":%q}`, text))}}
}

func deriving(n int, stages []metadata.Stage) metadata.PutDerivation {
	return metadata.PutDerivation{Name: fmt.Sprint("d", n), Topic: fmt.Sprint("in", n), Output: fmt.Sprint("out", n), Stages: stages}
}

func TestGraphsOfADeploymentGrowWithTheNumberOfFlows(t *testing.T) {
	allocations := func(count int) float64 {
		before := withTopics(t, count)
		for n := range count {
			before = applied(t, before, deriving(n, stagesWith("old")))
		}
		return testing.AllocsPerRun(1, func() {
			image := before
			for n := range count {
				image = applied(t, image, deriving(n, stagesWith("new")))
				Of(image)
			}
		})
	}
	if few, many := allocations(20), allocations(200); many > 13*few {
		t.Errorf("20 flows take %.0f allocations, and 200 take %.0f", few, many)
	}
}

func randomChange(rng *rand.Rand) metadata.Command {
	n, stages := rng.IntN(2), stagesWith([]string{"a", "b", "c", "extra"}[rng.IntN(4)])
	switch rng.IntN(12) {
	case 0:
		stages[0].Routes = [][]string{{"ex*"}, {"out*"}, {"extra"}, {}}[rng.IntN(4)]
	case 1:
		stages[0].Tables = []string{"extra"}
	case 2:
		return metadata.DeleteDerivation{Name: fmt.Sprint("d", n)}
	case 3:
		return metadata.CreateTopic{Name: "extra", Partitions: 1, Config: map[string]string{"cleanup.policy": "compact"}}
	case 4:
		return metadata.DeleteTopic{Name: "extra"}
	}
	if rng.IntN(3) == 0 {
		return metadata.SetPipeline{Topic: fmt.Sprint("out", n), Stages: stages, AllWrites: new(rng.IntN(4) == 0)}
	}
	return deriving(n, stages)
}

func TestAReusedGraphEqualsANewOne(t *testing.T) {
	rng, image, reused := rand.New(rand.NewPCG(1, 2)), withTopics(t, 2), 0
	describe := func(g *flow.Graph) string {
		computed := g.Assuming(func(flow.Node) bool { return true }, []string{"in0", "out0", "out1", "extra"})
		return fmt.Sprint(g.Nodes(), g.Edges(), g.Computing(), computed.Edges())
	}
	for range 3000 {
		last, change := Of(image), randomChange(rng)
		next, _, err := metadata.Apply(image, metadata.Entry{At: time.Unix(1, 0), Command: change})
		if err != nil || next == image {
			continue
		}
		if image = next; Of(image) == last {
			reused++
		}
		if got, want := describe(Of(image)), describe(Builder(image).Graph()); got != want {
			t.Fatalf("after %+v:\ngot  %s\nwant %s", change, got, want)
		}
	}
	if reused == 0 {
		t.Error("no graph was reused")
	}
}

func TestPlainJSONDoesNotDependOnEarlierQuestions(t *testing.T) {
	decoding := stagesWith("a")
	decoding[0].Decode, decoding[0].Encode = true, metadata.EncodeJSON
	without := applied(t, withTopics(t, 2), deriving(0, stagesWith("a")))
	derived, written := applied(t, without, deriving(1, decoding)), applied(t, without, metadata.SetPipeline{Topic: "in1", Stages: decoding})
	for i, image := range slices.Repeat([]*metadata.Image{without, derived, derived, without, written, written}, 2) {
		if got := image.MakesPlainJSON(); got != (image != without) {
			t.Errorf("question %d: got %t", i, got)
		}
	}
}
