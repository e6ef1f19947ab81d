package wire

import (
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const maxAPIVersions = 4

// table holds the APIs of a server.
type table map[kmsg.Key]*API

func newTable(apis []API) table {
	t := table{}
	for _, a := range append(slices.Clone(apis), Handle(0, maxAPIVersions, t.versions)) {
		if t[a.Key] != nil {
			panic("wire: two handlers for " + a.Key.Name())
		}
		for version := range a.Max + 1 {
			a.layouts = append(a.layouts, sync.OnceValue(func() *layout { return new(layoutOf(a.Key, version)) }))
		}
		t[a.Key] = &a
	}
	return t
}

func (t table) versions(_ context.Context, r *Request, q *kmsg.ApiVersionsRequest) (kmsg.Response, error) {
	r.Session.negotiated.Store(true)
	r.Session.noteSoftware(q.ClientSoftwareName)
	resp := kmsg.NewPtrApiVersionsResponse()
	for _, key := range slices.Sorted(maps.Keys(t)) {
		a := t[key]
		highest := a.Max
		if a.Advertised != nil {
			highest = min(highest, a.Advertised())
		}
		if highest < a.Min {
			continue
		}
		resp.ApiKeys = append(resp.ApiKeys,
			kmsg.ApiVersionsResponseApiKey{ApiKey: int16(key), MinVersion: a.Min, MaxVersion: highest})
		if a.Features != nil {
			addFeatures(resp, a.Features())
		}
	}
	return resp, nil
}

func addFeatures(resp *kmsg.ApiVersionsResponse, features []Feature) {
	for _, f := range features {
		// Clients keep the features of the highest epoch. Levels only rise, so their sum does too.
		resp.FinalizedFeaturesEpoch = max(0, resp.FinalizedFeaturesEpoch) + int64(f.Level)
		resp.FinalizedFeatures = append(resp.FinalizedFeatures,
			kmsg.ApiVersionsResponseFinalizedFeature{Name: f.Name, MinVersionLevel: f.Level, MaxVersionLevel: f.Level})
		resp.SupportedFeatures = append(resp.SupportedFeatures,
			kmsg.ApiVersionsResponseSupportedFeature{Name: f.Name, MaxVersion: f.Level})
	}
}

// forVersion removes what clients of an older version cannot parse: a supported feature that starts at level 0.
func forVersion(resp kmsg.Response, version int16) {
	resp.SetVersion(version)
	if v, ok := resp.(*kmsg.ApiVersionsResponse); ok && version < 4 {
		v.SupportedFeatures = nil
	}
}

// unsupportedVersions answers an ApiVersions request of an unknown version. It is sent as version 0.
func unsupportedVersions(context.Context) (kmsg.Response, error) {
	resp := kmsg.NewPtrApiVersionsResponse()
	resp.ErrorCode = kerr.UnsupportedVersion.Code
	resp.ApiKeys = []kmsg.ApiVersionsResponseApiKey{{ApiKey: int16(kmsg.ApiVersions), MaxVersion: maxAPIVersions}}
	return resp, nil
}
