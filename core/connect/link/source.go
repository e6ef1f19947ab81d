package link

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/outbound"
	"github.com/wasmill/wasmill/core/metadata"
)

const (
	// requestTimeout bounds a request to the source, other than a fetch, with its retries.
	requestTimeout = 10 * time.Second
	// fetchTimeout lets the largest fetch pass a connection of about 1 Mbit/s.
	fetchTimeout = 60 * time.Second
	// maxResponseBytes has room for a full fetch that begins with the largest batch.
	maxResponseBytes = 32 << 20

	// The special timestamps of ListOffsets.
	latest, earliest = -1, -2
	noEpoch          = -1
)

// source sends requests to the source cluster. It is safe for concurrent use.
type source struct{ client kafkaClient }

// kafkaClient hides kgo.Client, so that the packages that use a link do not compile franz-go's generic types again.
type kafkaClient interface {
	kmsg.Requestor
	broker(id int32) kmsg.Requestor
	Close()
}

type franzClient struct{ *kgo.Client }

func (c franzClient) broker(id int32) kmsg.Requestor { return c.Broker(int(id)) }

func newSource(c api.KafkaConnection, dialer *outbound.Dialer, secrets outbound.Secrets, identity outbound.AWSIdentity) (*source, error) {
	options, err := outbound.KafkaOptions(dialer, c, secrets, identity)
	if err != nil {
		return nil, err
	}
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(kmsg.OffsetFetch.Int16(), 9) // later versions omit the names of topics
	client, err := kgo.NewClient(append(options,
		kgo.ClientID("wasmill-link"), kgo.MaxVersions(versions), kgo.DisableClientMetrics(), kgo.RequestRetries(2),
		kgo.RequestTimeoutOverhead(fetchTimeout), kgo.BrokerMaxReadBytes(maxResponseBytes),
		kgo.FetchMaxBytes(largeFetchBytes), kgo.ProducerBatchMaxBytes(1<<20),
	)...)
	if err != nil {
		return nil, invalid("cannot use the connection settings: %w", err)
	}
	return &source{franzClient{client}}, nil
}

// ask sends a request to any broker, or to those that franz-go finds responsible.
func ask[R kmsg.Response](ctx context.Context, to kmsg.Requestor, q kmsg.Request) (R, error) {
	timeout := requestTimeout
	if q.Key() == kmsg.Fetch.Int16() {
		timeout = fetchTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	response, err := outbound.KafkaCall(ctx, func() (kmsg.Response, error) { return to.Request(ctx, q) })
	typed, _ := response.(R)
	if err == nil {
		return typed, nil
	}
	if refusal, ok := errors.AsType[*errcode.Error](err); ok { // the allow list
		return typed, refusal
	}
	return typed, errcode.New(errcode.RemoteFailed,
		"%s request to the source failed: %.300s; check its address, TLS and SASL settings", kmsg.NameForKey(q.Key()), err.Error())
}

// refused converts the error code of a response. It is nil for 0.
func refused(what string, code int16) error {
	if code == 0 {
		return nil
	}
	return errcode.New(errcode.RemoteFailed, "the source cannot %s: %w", what, kerr.ErrorForCode(code))
}

// withheld reports whether an error code means that the source does not offer a request to the link's user.
func withheld(code int16) bool {
	return slices.Contains([]*kerr.Error{
		kerr.TopicAuthorizationFailed, kerr.ClusterAuthorizationFailed, kerr.UnsupportedVersion, kerr.InvalidRequest, kerr.PolicyViolation,
	}, kerr.TypedErrorForCode(code))
}

// lacksAPI reports whether the source confirms that it does not know a request. franz-go does not export its error for that.
func lacksAPI(ctx context.Context, to kmsg.Requestor, key kmsg.Key) bool {
	q := kmsg.NewPtrApiVersionsRequest()
	q.ClientSoftwareName, q.ClientSoftwareVersion = "wasmill-link", "1"
	response, err := ask[*kmsg.ApiVersionsResponse](ctx, to, q)
	return err == nil && response.ErrorCode == 0 &&
		!slices.ContainsFunc(response.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool { return k.ApiKey == key.Int16() })
}

// layout is the source's response to a Metadata request.
type layout struct {
	cluster string
	topics  map[string]*sourceTopic
}

type sourceTopic struct {
	name     string
	id       [16]byte // zero before Kafka 2.8
	identity string   // see metadata.TopicLink.Source
	internal bool
	leaders  []leader // by partition
	err      error
}

func identity(cluster string, topicID [16]byte) string {
	if topicID == [16]byte{} {
		return cluster + "/"
	}
	return cluster + "/" + base64.RawURLEncoding.EncodeToString(topicID[:])
}

type leader struct{ broker, epoch int32 }

// describe returns some topics, or all for nil. It never creates one.
func (s *source) describe(ctx context.Context, names []string) (*layout, error) {
	q := kmsg.NewPtrMetadataRequest()
	for _, name := range names {
		q.Topics = append(q.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	response, err := ask[*kmsg.MetadataResponse](ctx, s.client, q)
	if err != nil {
		return nil, err
	}
	l := &layout{topics: map[string]*sourceTopic{}}
	if response.ClusterID != nil {
		l.cluster = fmt.Sprintf("%.100s", *response.ClusterID)
	}
	for _, t := range response.Topics {
		if t.Topic == nil {
			continue
		}
		topic := &sourceTopic{
			name: *t.Topic, id: t.TopicID, identity: identity(l.cluster, t.TopicID), internal: t.IsInternal,
			leaders: make([]leader, len(t.Partitions)), err: refused("describe the topic", t.ErrorCode),
		}
		for _, p := range t.Partitions {
			if p.Partition >= 0 && int(p.Partition) < len(topic.leaders) {
				topic.leaders[p.Partition] = leader{p.Leader, p.LeaderEpoch}
			}
		}
		l.topics[topic.name] = topic
	}
	return l, nil
}

// divergence is an error after which a topic can never be copied again.
type divergence struct{ reason string }

func (d *divergence) Error() string { return d.reason }

// diverged returns an error that stops only one topic, so that a re-created scratch topic does not halt a standby.
func diverged(format string, args ...any) error {
	return &divergence{fmt.Sprintf(format, args...) +
		"; delete the local topic to copy it again, or force its promotion to keep its records"}
}

// checkCluster returns no divergence, because correcting a wrong address must be enough.
func (l *layout) checkCluster(t *metadata.Topic) error {
	if strings.HasPrefix(t.Link.Source, l.cluster+"/") {
		return nil
	}
	return errcode.New(errcode.RemoteFailed,
		"the source is now cluster %q, but topic %s is a copy of %s; correct the link's address or, if the source was "+
			"re-created or restored, delete or promote the link's topics", l.cluster, t.Name, t.Link.Source)
}

var errDeleted = errcode.New(errcode.RemoteFailed,
	"the topic was deleted at the source, or the link's user may not describe it; the local records are kept")

// original returns the topic that a linked topic is a copy of. The error may be a *divergence.
func (l *layout) original(t *metadata.Topic) (*sourceTopic, error) {
	found := l.topics[t.Name]
	if err := l.checkCluster(t); err != nil {
		return nil, err
	}
	switch {
	case found == nil || errors.Is(found.err, kerr.UnknownTopicOrPartition):
		return nil, errDeleted
	case found.err != nil:
		return nil, found.err
	case found.identity != t.Link.Source && t.Link.Source != l.cluster+"/": // an upgrade assigns the first id
		return nil, diverged("the topic was re-created at the source: it is now %s, not %s", found.identity, t.Link.Source)
	}
	return found, nil
}

// target is a partition of the source.
type target struct {
	topic  string
	number int32
}

// listed is an offset or why it is unknown.
type listed struct {
	offset int64
	err    error
}

// listOffsets looks up a timestamp in partitions, whose leader epochs are given. Open transactions count as records. The
// result has every partition.
func listOffsets(ctx context.Context, to kmsg.Requestor, epochs map[target]int32, timestamp int64) map[target]listed {
	q, byTopic := kmsg.NewPtrListOffsetsRequest(), map[string][]kmsg.ListOffsetsRequestTopicPartition{}
	for t, epoch := range epochs {
		p := kmsg.NewListOffsetsRequestTopicPartition()
		p.Partition, p.CurrentLeaderEpoch, p.Timestamp = t.number, epoch, timestamp
		byTopic[t.topic] = append(byTopic[t.topic], p)
	}
	for name, partitions := range byTopic {
		q.Topics = append(q.Topics, kmsg.ListOffsetsRequestTopic{Topic: name, Partitions: partitions})
	}
	response, err := ask[*kmsg.ListOffsetsResponse](ctx, to, q)
	if err == nil {
		err = errOmitted
	}
	found := make(map[target]listed, len(epochs))
	for t := range epochs {
		found[t] = listed{-1, err}
	}
	if response == nil {
		return found
	}
	for _, t := range response.Topics {
		for _, p := range t.Partitions {
			err := refused("list offsets", p.ErrorCode)
			if err == nil && p.Offset < 0 && timestamp < 0 {
				err = errOmitted
			}
			found[target{t.Topic, p.Partition}] = listed{p.Offset, err}
		}
	}
	return found
}

var errOmitted = errcode.New(errcode.RemoteFailed, "the source's response omits the partition")
