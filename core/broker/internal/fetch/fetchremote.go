package fetch

import (
	"context"
	"encoding/json"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/peerapi"
	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/errcode"
)

// A fetch is answered by the brokers that lead its partitions. If that is one, it gets the request as it is, and waits for
// records itself. If there are several, all are asked what they have now. When that is not enough, each waits for more,
// and the first that has some ends the wait of the others.

// share is the part of a fetch that one broker answers.
type share struct {
	broker raft.ServerID    // "" for this one
	index  []int            // of its partitions in the request
	places []*catalog.Place // theirs; nil for a partition that there is not
	unsure *errcode.Error   // why nobody can say whether its partitions exist; nil if that is known
}

// shares sorts the partitions of a request by who answers for them. What is wrong with one is found out here.
func (r *Reader) shares(ctx context.Context, parts []FetchPartition) []share {
	var all []share
	for i, p := range parts {
		var broker raft.ServerID
		at, err := r.PlaceOf(&p)
		if r.Fresh.MayKnow(ctx, &err, p.Topic) {
			at, err = r.PlaceOf(&p)
		}
		if err == nil && !at.Here() {
			broker = at.Leader().ID
		}
		var unsure *errcode.Error
		if err != nil && errcode.Is(err, errcode.NotLeaderOrFollower) {
			unsure = errcode.From(err)
		}
		n := slices.IndexFunc(all, func(s share) bool { return s.broker == broker && s.unsure == unsure })
		if n < 0 {
			n, all = len(all), append(all, share{broker: broker, unsure: unsure})
		}
		all[n].index, all[n].places = append(all[n].index, i), append(all[n].places, at)
	}
	return all
}

func (r *Reader) PlaceOf(p *FetchPartition) (*catalog.Place, error) {
	t, _, err := r.Source(p.Topic)
	if err != nil {
		return nil, err
	}
	return t.Place(p.Partition)
}

// fetchAnywhere is fetch for partitions that may be led by other brokers. While a partition has no leader, and there is
// nothing else to answer, it is looked for.
func (r *Reader) fetchAnywhere(ctx context.Context, asked FetchRequest) (*FetchResponse, error) {
	// A copy, so that what is asked need not be on the heap where there are no other brokers.
	req := FetchRequest{Partitions: slices.Clone(asked.Partitions), MinBytes: asked.MinBytes, Wait: asked.Wait}
	req.identify, req.spans, req.search = asked.identify, asked.spans, asked.search
	began := time.Now()
	until := began.Add(req.Wait)
	for retries := remote.LeaderBackoff(); ; {
		all := r.shares(ctx, req.Partitions)
		var resp *FetchResponse
		var err error
		if req.Wait = max(0, time.Until(until)); len(all) == 1 {
			resp, err = r.fetchShare(ctx, req, all[0])
		} else {
			resp, err = r.fetchShares(ctx, req, all)
		}
		if err != nil || BatchBytes(resp) > 0 || !resp.misdirected() || ctx.Err() != nil || r.Lifetime.Err() != nil || time.Since(began) > r.Leaders.Wait/readsSooner {
			return r.fromFollowers(ctx, req, resp, asked.Wait > 0), err
		}
		resp.Release()
		retries.Wait(ctx.Done())
	}
}

// readsSooner is by how much reads give a leader up sooner than writes: committed records can be read without one.
const readsSooner = 5

// fromFollowers answers for partitions without a leader what the replicas here have. They may be behind what a client has
// read already: that is no offset out of range.
//
// A client that does not wait takes an empty response for the end of the log, which only a leader knows. Its request
// therefore fails once there is nothing left to read.
func (r *Reader) fromFollowers(ctx context.Context, req FetchRequest, resp *FetchResponse, waits bool) *FetchResponse {
	if resp == nil || !resp.misdirected() {
		return resp
	}
	own := FetchRequest{followers: true, identify: req.identify}
	var index []int
	for i, p := range resp.Partitions {
		if p.Err != nil && p.Err.Code == errcode.NotLeaderOrFollower {
			index, own.Partitions = append(index, i), append(own.Partitions, req.Partitions[i])
		}
	}
	found, err := r.fetch(ctx, own)
	if err != nil {
		return resp
	}
	if !waits && !resp.advances(req) && !found.advances(own) {
		found.Release()
		return resp
	}
	for i, n := range index {
		if found.Partitions[i].Err == nil {
			resp.Partitions[n] = found.Partitions[i]
			resp.Partitions[n].Provisional = true
		}
	}
	release := resp.Release
	return &FetchResponse{Partitions: resp.Partitions, Held: resp.Held + found.Held, release: func() { release(); found.Release() }}
}

// advances reports whether the response to req moves the client on in any partition.
func (r *FetchResponse) advances(req FetchRequest) bool {
	for i, p := range r.Partitions {
		if p.Err == nil && p.NextOffset > req.Partitions[i].Offset {
			return true
		}
	}
	return false
}

// misdirected reports whether a broker was asked for a partition that it does not lead.
func (r *FetchResponse) misdirected() bool {
	return slices.ContainsFunc(r.Partitions, func(p FetchedPartition) bool { return p.Err != nil && p.Err.Code == errcode.NotLeaderOrFollower })
}

// fetchShares asks several brokers.
func (r *Reader) fetchShares(ctx context.Context, req FetchRequest, all []share) (*FetchResponse, error) {
	until := time.Now().Add(req.Wait)
	for {
		now := req
		now.Wait = 0
		resp, err := r.fetchAll(ctx, now, all)
		if err != nil {
			return nil, err
		}
		bytes := BatchBytes(resp)
		req.Wait = time.Until(until)
		if HasEnough(resp, req.MinBytes) || HasError(resp) || req.Wait <= 0 || ctx.Err() != nil || r.Lifetime.Err() != nil {
			return resp, nil
		}
		resp.Release() // the bounds stay, the memory is given back while waiting
		more := FetchRequest{Partitions: slices.Clone(req.Partitions), MinBytes: 1, Wait: req.Wait, identify: req.identify}
		for i := range more.Partitions {
			more.Partitions[i].Offset = resp.Partitions[i].NextOffset
		}
		found, err := r.fetchFirst(ctx, more, all)
		if err != nil {
			return nil, err
		}
		if bytes == 0 && BatchBytes(found) >= req.MinBytes {
			for i := range found.Partitions {
				if found.Partitions[i].Topic == "" { // its broker has not answered
					found.Partitions[i] = resp.Partitions[i]
				}
			}
			return found, nil
		}
		found.Release()
	}
}

// fetchAll asks all brokers at once, and waits for every answer.
func (r *Reader) fetchAll(ctx context.Context, req FetchRequest, all []share) (*FetchResponse, error) {
	return r.fetchBeside(ctx, req, all, func(*FetchResponse) bool { return false })
}

// fetchFirst asks all brokers at once, and ends their wait when one has something. What has no topic in the answer belongs
// to brokers that had nothing until then.
func (r *Reader) fetchFirst(ctx context.Context, req FetchRequest, all []share) (*FetchResponse, error) {
	return r.fetchBeside(ctx, req, all, func(resp *FetchResponse) bool { return BatchBytes(resp) > 0 || HasError(resp) })
}

func (r *Reader) fetchBeside(ctx context.Context, req FetchRequest, all []share, enough func(*FetchResponse) bool) (*FetchResponse, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var mu sync.Mutex // covers ended, failure and what the answers are put into
	var ended bool
	var failure error
	merged := &FetchResponse{Partitions: make([]FetchedPartition, len(req.Partitions))}
	var releases []func()
	merged.release = func() {
		for _, release := range releases {
			release()
		}
	}
	var wait sync.WaitGroup
	for _, s := range all {
		wait.Go(func() {
			part := req
			part.Partitions = make([]FetchPartition, len(s.index))
			for i, n := range s.index {
				part.Partitions[i] = req.Partitions[n]
			}
			resp, err := r.fetchShare(ctx, part, s)
			mu.Lock()
			defer mu.Unlock()
			switch {
			case err != nil && !ended:
				failure, ended = err, true
			case err != nil:
			case ended && BatchBytes(resp) == 0:
				resp.Release()
			default:
				for i, n := range s.index {
					merged.Partitions[n] = resp.Partitions[i]
				}
				releases = append(releases, resp.Release)
				merged.Held += resp.Held
				ended = ended || enough(resp)
			}
			if ended {
				cancel()
			}
		})
	}
	wait.Wait()
	if failure != nil {
		merged.Release()
		return nil, failure
	}
	return merged, nil
}

// fetchShare asks one broker for all of a request's partitions.
func (r *Reader) fetchShare(ctx context.Context, req FetchRequest, s share) (*FetchResponse, error) {
	if s.unsure != nil {
		return unanswered(req, s.unsure), nil
	}
	if s.broker == "" {
		return r.fetch(ctx, req)
	}
	m := peerapi.Fetch{MinBytes: req.MinBytes, Wait: req.Wait}
	room := int64(0)
	for _, p := range req.Partitions {
		fp := peerapi.FetchPartition{Topic: p.Topic, Number: p.Partition, Offset: p.Offset, MaxBytes: p.MaxBytes}
		if len(p.Stages) > 0 {
			var err error
			if fp.Stages, err = json.Marshal(p.Stages); err != nil {
				return nil, errcode.New(errcode.InvalidPipeline, "fetch from %q: %w", p.Topic, err)
			}
		}
		m.Partitions = append(m.Partitions, fp)
		room += int64(fetchLimit(p.MaxBytes))
	}
	resp, err := r.fetchRemote(ctx, req, s, &m)
	if err != nil {
		return nil, err
	}
	// Nothing is held while the other broker waits for records: the memory is counted when they are there.
	if held := r.Answers.Clip(int64(BatchBytes(resp))); r.Answers.TryAcquire(held) {
		return r.holding(resp, held), nil
	}
	room = r.Answers.Clip(room)
	if err := r.Answers.Acquire(ctx, room); err != nil {
		return nil, err
	}
	m.Wait = 0
	if resp, err = r.fetchRemote(ctx, req, s, &m); err != nil {
		r.Answers.Release(room)
		return nil, err
	}
	return r.holding(resp, settle(r.Answers, room, int64(BatchBytes(resp)))), nil
}

// unanswered is an answer without records, in which each partition has the same error, or none.
func unanswered(req FetchRequest, err *errcode.Error) *FetchResponse {
	resp := &FetchResponse{Partitions: make([]FetchedPartition, len(req.Partitions))}
	for i, p := range req.Partitions {
		resp.Partitions[i] = FetchedPartition{Topic: p.Topic, Partition: p.Partition, NextOffset: p.Offset, Err: err}
	}
	return resp
}

// holding makes an answer give back what it holds.
func (r *Reader) holding(resp *FetchResponse, held int64) *FetchResponse {
	resp.Held, resp.release = held, func() { r.Answers.Release(held) }
	return resp
}

// fetchRemote makes the call. A broker that cannot be reached is an error of its partitions.
func (r *Reader) fetchRemote(ctx context.Context, req FetchRequest, s share, m *peerapi.Fetch) (*FetchResponse, error) {
	resp := unanswered(req, nil)
	var answer peerapi.FetchedEpochs
	var into peerapi.Message = &answer.Fetched
	q := remote.Question{Call: peerapi.CallFetch, Message: m, Repeatable: true, Wait: m.Wait}
	q.ForClient = r.runsModules(req)
	if req.identify {
		q.Call, into = peerapi.CallFetchEpochs, &answer
	}
	batches, err := r.Leaders.CallReachable(ctx, s.broker, q, into)
	if err == nil && !fits(&answer.Fetched, len(resp.Partitions), len(batches)) {
		err = errcode.New(errcode.Unknown, "broker %s sent a response that does not match the fetch", s.broker)
	}
	if err != nil && ctx.Err() != nil {
		return nil, ctx.Err()
	}
	for i := range resp.Partitions {
		out := &resp.Partitions[i]
		if err != nil {
			s.places[i].Redirected(s.broker, err)
			out.Err = errcode.From(r.Leaders.Failure(s.places[i], s.broker, q, err))
			continue
		}
		if i < len(answer.Epochs) {
			out.topicID, out.leaderEpoch = answer.Epochs[i].TopicID, answer.Epochs[i].LeaderEpoch
		}
		a := &answer.Partitions[i]
		out.Leader = s.places[i].Leader().HTTP
		out.HighWatermark, out.LogStartOffset, out.NextOffset, out.Err = a.HighWatermark, a.LogStartOffset, a.NextOffset, a.Error
		out.Batches, batches = batches[:a.Bytes:a.Bytes], batches[a.Bytes:]
		if a.Error == nil {
			s.places[i].Others.FetchedEnd.Store(a.HighWatermark)
		} else if a.Error.Code == errcode.NotLeaderOrFollower {
			s.places[i].Redirected(s.broker, a.Error)
		}
	}
	return resp, nil
}

// runsModules reports whether a leader would run modules for a request.
func (r *Reader) runsModules(req FetchRequest) bool {
	image := r.Loader.Image()
	return slices.ContainsFunc(req.Partitions, func(p FetchPartition) bool {
		return len(p.Stages) > 0 || image.View(p.Topic) != nil
	})
}

// fits reports whether an answer is one for so many partitions, and describes the batches that came with it.
func fits(a *peerapi.Fetched, partitions, bytes int) bool {
	for i := range a.Partitions {
		n := a.Partitions[i].Bytes
		if n < 0 || n > bytes {
			return false
		}
		bytes -= n
	}
	return len(a.Partitions) == partitions && bytes == 0
}
