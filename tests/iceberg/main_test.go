//go:build unix

// Package iceberg tests the Iceberg sink with outside programs: Apache's REST catalog and SeaweedFS hold the tables, and
// PyIceberg, DuckDB and Spark read them. make iceberg-test installs the programs and runs the tests.
package iceberg

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"sync"
	"testing"
	"time"

	"github.com/wasmill/wasmill/tests/harness"
	"github.com/wasmill/wasmill/tests/launch"
)

func TestMain(m *testing.M) {
	os.Exit(harness.Main(m, os.Stderr)) //nolint:forbidigo // this is the test binary's main
}

const patience = 90 * time.Second // only a hang reaches it

// lake is the outside programs, which all tests share.
type lake struct {
	catalog *launch.Catalog
	store   *launch.Seaweed
	script  *launch.IcebergScript
	spark   func() (*launch.IcebergScript, error) // starts it on the first call
}

func TestIceberg(t *testing.T) {
	tools := os.Getenv(launch.IcebergVariable)
	if tools == "" || os.Getenv(launch.SeaweedVariable) == "" {
		t.Skipf("needs %s and %s; make iceberg-test installs the programs and sets both", launch.IcebergVariable, launch.SeaweedVariable)
	}
	l := &lake{catalog: must(launch.StartCatalog(tools))(t)}
	t.Cleanup(func() { check(t, l.catalog.Close()) })
	l.store = harness.StartSeaweed(t)
	l.script = must(launch.StartIcebergScript(tools, "testdata/tables.py", l.catalog, l.store))(t)
	t.Cleanup(func() { check(t, l.script.Close()) })
	l.spark = sync.OnceValues(func() (*launch.IcebergScript, error) {
		spark, err := launch.StartSpark(tools, l.catalog, l.store)
		if err == nil {
			t.Cleanup(func() { check(t, spark.Close()) })
		}
		return spark, err
	})
	run := func(name string, test func(*fixture)) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(newFixture(t, l, name))
		})
	}
	run("Faults", testFaults) // the longest tests start first
	run("CommitCost", testCommitCost)
	run("BlindRetryIsCaught", testBlindRetryIsCaught)
	for name, test := range map[string]func(*fixture){
		"Raw": testRaw, "Avro": testAvro, "Protobuf": testProtobuf, "JSONSchema": testJSONSchema, "Tombstone": testTombstone,
		"AvroEvolution": testAvroEvolution, "ProtobufEvolution": testProtobufEvolution, "RandomEvolution": testRandomEvolution,
		"ChangeEvents": testChangeEvents, "MergedManifests": testMergedManifests, "Expiry": testExpiry, "ReservedNames": testReservedNames,
	} {
		run(name, func(f *fixture) {
			f.withSpark = true
			test(f)
		})
	}
	for name, test := range map[string]func(*fixture){
		"StartInBatch": testStartInBatch, "ManyPartitions": testManyPartitions, "RequiredColumn": testRequiredColumn,
		"Days": testDays, "Hours": testHours, "MaskedView": testMaskedView, "DeadLetters": testDeadLetters,
		"Transactions": testTransactions, "TieredTopic": testTieredTopic, "Recreation": testRecreation,
		"LostPositions": testLostPositions, "Restore": testRestore, "OtherCopies": testOtherCopies, "Snapshot": testSnapshot,
		"BearerToken": testBearerToken, "OAuth": testOAuth, "VendedCredentials": testVendedCredentials,
		"BrokerCredentials": testBrokerCredentials, "ForbiddenStore": testForbiddenStore, "FileLocation": testFileLocation,
		"SharedMemory": testSharedMemory, "Switch": testSwitch, "PlainJSON": testPlainJSON,
		"ExistingColumns": testExistingColumns, "RegistrationInCycle": testRegistrationInCycle,
		"SigV4": testSigV4, "BrokerIdentity": testBrokerIdentity, "NoVending": testNoVending,
		"RenamedColumns": testRenamedColumns, "RandomNumbers": testRandomNumbers, "WrappedUnions": testWrappedUnions,
		"OtherViews": testOtherViews, "ReplayedTypedLetters": testReplayedTypedLetters, "ReplayedPlainLetters": testReplayedPlainLetters,
	} {
		run(name, test)
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func must[T any](v T, err error) func(testing.TB) T { return harness.Must(v, err) }

func deadline(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	t.Cleanup(cancel)
	return ctx
}

// send makes a request with a JSON body, and returns the response.
func send(t *testing.T, method, url string, body []byte) (status int, response []byte) {
	t.Helper()
	r := must(http.NewRequestWithContext(deadline(t), method, url, bytes.NewReader(body)))(t)
	r.Header.Set("Content-Type", "application/json")
	res, err := http.DefaultClient.Do(r)
	check(t, err)
	defer res.Body.Close()
	return res.StatusCode, must(io.ReadAll(res.Body))(t)
}

// call is send for a request that must succeed. It decodes the response into result, unless that is nil.
func call(t *testing.T, method, url, body string, result any) {
	t.Helper()
	status, response := send(t, method, url, []byte(body))
	if status/100 != 2 {
		t.Fatalf("%s %s: status %d: %s", method, url, status, response)
	}
	if result != nil {
		check(t, json.Unmarshal(response, result))
	}
}

// wasmill runs a command that must succeed.
func wasmill(t *testing.T, args ...string) {
	t.Helper()
	if r := harness.Run(t, nil, args...); r.Code != 0 {
		t.Fatalf("wasmill %q: exit code %d\n%s%s", args, r.Code, r.Stdout, r.Stderr)
	}
}

func unless(ok bool, format string, args ...any) error {
	if ok {
		return nil
	}
	return fmt.Errorf(format, args...)
}
