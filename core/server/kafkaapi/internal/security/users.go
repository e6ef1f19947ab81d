package security

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/wire"
)

// users answers the requests about SCRAM credentials.
type users struct{ scram broker.SCRAM }

var scramMechanisms = map[int8]string{1: scramSHA256, 2: scramSHA512}

func (u users) describe(
	ctx context.Context, _ *wire.Request, q *kmsg.DescribeUserSCRAMCredentialsRequest,
) (kmsg.Response, error) {
	all, err := u.scram.Iterations(ctx)
	resp := &kmsg.DescribeUserSCRAMCredentialsResponse{ErrorCode: codes.Of(err), ErrorMessage: wire.Message(err)}
	if err != nil {
		return resp, nil
	}
	asked := map[string]int{}
	for _, user := range q.Users {
		asked[user.Name]++
	}
	names := slices.Sorted(maps.Keys(asked))
	if len(names) == 0 {
		names = slices.Sorted(maps.Keys(all))
	}
	for _, name := range names {
		result := kmsg.DescribeUserSCRAMCredentialsResponseResult{User: name}
		switch {
		case asked[name] > 1:
			result.ErrorCode, result.ErrorMessage = kerr.DuplicateResource.Code, new("the user is named more than once")
		case all[name] == nil:
			result.ErrorCode, result.ErrorMessage = kerr.ResourceNotFound.Code, new("the user has no credentials")
		default:
			for _, mechanism := range slices.Sorted(maps.Keys(all[name])) {
				result.CredentialInfos = append(result.CredentialInfos,
					kmsg.DescribeUserSCRAMCredentialsResponseResultCredentialInfo{
						Mechanism: keyOf(scramMechanisms, mechanism), Iterations: int32(all[name][mechanism]),
					})
			}
		}
		resp.Results = append(resp.Results, result)
	}
	return resp, nil
}

// credentialChange sets or deletes one credential.
type credentialChange struct {
	password broker.SaltedPassword
	deletes  bool
}

func (u users) alter(
	ctx context.Context, _ *wire.Request, q *kmsg.AlterUserSCRAMCredentialsRequest,
) (kmsg.Response, error) {
	changes := map[string][]credentialChange{}
	for _, d := range q.Deletions {
		changes[d.Name] = append(changes[d.Name],
			credentialChange{broker.SaltedPassword{Mechanism: scramMechanisms[d.Mechanism]}, true})
	}
	for _, s := range q.Upsertions {
		changes[s.Name] = append(changes[s.Name], credentialChange{password: broker.SaltedPassword{
			Mechanism: scramMechanisms[s.Mechanism], Iterations: int(s.Iterations), Salt: s.Salt, Hash: s.SaltedPassword,
		}})
	}
	resp := kmsg.NewPtrAlterUserSCRAMCredentialsResponse()
	for _, name := range slices.Sorted(maps.Keys(changes)) {
		err := u.change(ctx, name, changes[name])
		result := kmsg.AlterUserSCRAMCredentialsResponseResult{User: name, ErrorCode: codes.Of(err),
			ErrorMessage: wire.Message(err)}
		if errcode.Is(err, errcode.InvalidRequest) {
			result.ErrorCode = kerr.UnacceptableCredential.Code
		}
		resp.Results = append(resp.Results, result)
	}
	return resp, nil
}

// change takes one change per user, as Kafka does.
func (u users) change(ctx context.Context, name string, changes []credentialChange) error {
	switch c := changes[0]; {
	case len(changes) > 1:
		return fmt.Errorf("%w: change one credential of a user per request", kerr.DuplicateResource)
	case c.password.Mechanism == "":
		return kerr.UnsupportedSaslMechanism
	case c.deletes:
		return u.scram.Delete(ctx, name, c.password.Mechanism)
	default:
		return u.scram.Set(ctx, name, c.password)
	}
}
