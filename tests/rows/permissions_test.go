package rows

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

func siteWith(t *testing.T, o harness.Options) *site {
	s := &site{t: t, cluster: &harness.Cluster{Brokers: []*harness.Broker{harness.Start(t, o)}}, partitions: map[string]int32{}}
	s.c = s.cluster.Brokers[0].Client(t)
	return s
}

// user returns the client of a principal with some grants, such as "read topic orders".
func (s *site) user(name string, grants ...string) *client.Client {
	security, principal := client.NewSecurity(s.c), "User:"+name
	var acls []client.ACL
	for _, grant := range grants {
		parts := strings.Fields(grant)
		acls = append(acls, client.ACL{Principal: principal, Operation: parts[0], ResourceType: parts[1], Name: parts[2]})
	}
	harness.Must(security.CreateACLs(s.t.Context(), acls...))(s.t)
	token := harness.Must(security.CreateToken(s.t.Context(), client.TokenSpec{Principal: principal}))(s.t)
	return s.cluster.Brokers[0].ClientWith(s.t, client.Options{Token: token.Token})
}

func TestRowsOfATableNeedPermissionToReadIt(t *testing.T) {
	t.Parallel()
	s, ctx := siteWith(t, harness.Options{Security: harness.NewSecurity(t)}), t.Context()
	for _, name := range []string{"orders", "customers", "salaries", "leaked"} {
		s.table(name, 2)
	}
	s.write("orders", row("a", `{"customer":"ann","amount":1}`))
	s.write("customers", row("ann", `{"region":"x"}`))
	s.write("salaries", row("ann", `{"tip":"confidential"}`))
	spec := from("orders", addRegion, sumBy("value.region"), onlySum)
	s.derive("sums", spec, 1)
	spec.Output = "sums"
	denied := func(what string) func(any, error) {
		return func(_ any, err error) {
			t.Helper()
			if !client.IsCode(err, client.CodeTopicAuthorizationFailed) {
				t.Errorf("%s: %v", what, err)
			}
		}
	}
	grants := []string{"read topic customers", "read topic orders", "write topic sums", "read topic sums", "alter derivation sums", "read module *"}
	for i, missing := range grants[:3] {
		c := s.user(fmt.Sprint("lacks", i), slices.Delete(slices.Clone(grants), i, i+1)...)
		denied("change without " + missing)(c.PutDerivation(ctx, "sums", spec))
		denied("rebuild without " + missing)(client.Rebuilds{Client: c}.Start(ctx, "sums", client.RebuildSpec{}))
		if strings.HasPrefix(missing, "read") {
			denied("state without " + missing)(client.ReadState(ctx, c, "sums", client.StateQuery{}))
		}
	}
	author := s.user("author", append(grants, "write topic leaked")...)
	spec.Stages = []client.Stage{addRegion, sumBy("value.customer"), onlySum}
	harness.Must(author.PutDerivation(ctx, "sums", spec))(t)
	s.awaitRebuild("sums")
	harness.Must(client.ReadState(ctx, author, "sums", client.StateQuery{}))(t)

	// The new version reads another table, and pauses at its row.
	spec.Stages = []client.Stage{stage("lookup", `{"table":"salaries","key":"value.customer","fields":["tip"]}`), stage("aggregate", `{"fields":["tip"]}`)}
	harness.Must(s.c.PutDerivation(ctx, "sums", spec))(t)
	var r *client.Rebuild
	s.retry(func(ctx context.Context) error {
		d, err := author.Derivation(ctx, "sums")
		if err == nil && (d.Rebuild == nil || !d.Rebuild.Paused) {
			return fmt.Errorf("the rebuild is %+v", d.Rebuild)
		} else if err == nil {
			r = d.Rebuild
		}
		return err
	})
	if !strings.Contains(r.Error, "details are hidden") {
		t.Errorf("the error of the rebuild is %q", r.Error)
	}
	skip := &client.RecordSkip{Partition: r.PausedRecord.Partition, Offset: r.PausedRecord.Offset, DeadLetterTopic: "leaked"}
	denied("dead letter")(author.AlterDerivation(ctx, "sums", client.DerivationChange{Skip: skip}))
	denied("rebuild")(client.Rebuilds{Client: author}.Start(ctx, "sums", client.RebuildSpec{}))

	reader := s.user("reader", "read topic *")
	for _, suffix := range []string{"", "_output_0"} {
		from := client.FetchFrom{Topic: fmt.Sprintf("__derivation_state_%d%s", r.ID, suffix)}
		for c, allowed := range map[*client.Client]bool{s.c: true, reader: false} {
			res, err := c.Fetch(ctx, client.FetchRequest{Partitions: []client.FetchFrom{from}})
			if got := err == nil && res.Partitions[0].Error == nil; got != allowed {
				t.Errorf("fetch of %s: allowed %v, want %v: %v", from.Topic, got, allowed, err)
			}
		}
	}
}
