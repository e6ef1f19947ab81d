package metadata

import "testing"

func TestSchemasNeedVersion8(t *testing.T) {
	stages, subject := []Stage{{Module: "m", Decode: true}}, "s"
	for _, c := range []Command{
		Extend(CreateTopic{Config: map[string]string{keyValueSubject: subject}}),
		Extend(AlterTopic{Config: map[string]*string{keyKeySubject: &subject}}),
		SetPipeline{Stages: stages}, SetPipeline{Candidate: &Candidate{Stages: stages}},
		PutView{Stages: stages}, PutDerivation{Stages: stages},
	} {
		if Needs(c) != OperationsVersion {
			t.Errorf("%#v needs version %d", c, Needs(c))
		}
	}
}
