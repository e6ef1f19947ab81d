package access_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
)

func TestRefusalsNameOnlyWhatTheCallerMayDescribe(t *testing.T) {
	s := start(t, broker.AuthOn)
	for _, name := range []string{"shop-a", "shop-b", "hr-out"} {
		s.define(name, "")
	}
	s.define("hr-view", "shop-a")
	s.define("shop-view", "shop-a")
	count := []api.Stage{{Module: "aggregate"}}
	s.check(third(s.PutDerivation(s.admin, "hr-count", api.DerivationSpec{Topic: "shop-a", Output: "shop-b", Stages: count}, nil)))
	al := s.as("al", "all topic shop-*", "all view shop-*", "all derivation shop-*", "all module *")
	back := api.DerivationSpec{Topic: "shop-b", Output: "shop-a", Stages: count}
	for code, err := range map[errcode.Code]error{
		errcode.TopicInUse:        s.DeleteTopic(al, "shop-a"),
		errcode.ModuleInUse:       s.DeleteModule(al, "aggregate", 0),
		errcode.InvalidPartitions: second(s.AlterTopic(al, "shop-a", api.TopicChange{Partitions: 4})),
		errcode.InvalidPipeline:   third(s.PutDerivation(al, "shop-back", back, nil)),
	} {
		s.want(code, err)
		if text := fmt.Sprint(err, errcode.From(err).Fields); strings.Contains(text, "hr-") || !strings.Contains(text, "a hidden derivation") {
			t.Errorf("the refusal is %s", text)
		}
	}
	if err := s.DeleteTopic(al, "shop-a"); !strings.Contains(err.Error(), "view shop-view") {
		t.Errorf("the refusal omits a visible view: %v", err)
	}
}
