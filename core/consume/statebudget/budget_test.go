package statebudget

import (
	"testing"

	"github.com/wasmill/wasmill/core/errcode"
)

func TestAccountsShareTheBudget(t *testing.T) {
	budget := New(1000)
	a, b := budget.Account(), budget.Account()
	a.Set(600)
	b.Add(100)
	if b.AdmitNew("create", 50) != nil || b.AdmitGrowth("grow", 300) != nil {
		t.Error("state that fits was refused")
	}
	for _, err := range []error{b.AdmitNew("create", 51), b.AdmitGrowth("grow", 301)} {
		if !errcode.Is(err, errcode.Overloaded) {
			t.Errorf("got %v, want OVERLOADED", err)
		}
	}
	a.Set(5000)
	if err := a.AdmitGrowth("shrink", -1); err != nil || budget.Used() != 5100 {
		t.Errorf("over the limit: %v, %d bytes in use", err, budget.Used())
	}
	if a.Set(0); budget.Used() != 100 {
		t.Errorf("%d bytes in use, want 100", budget.Used())
	}
}
