package exit

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"net/http"
	"strings"

	"github.com/wasmill/wasmill/core/errcode"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// NextCommands say which command to run after a refusal. The broker's own text says what is wrong, and
// what to do in terms of its API.
var NextCommands = map[errcode.Code]string{
	errcode.UnknownTopicOrPartition: "See the topics with 'wasmill topic list', or create one with 'wasmill topic create TOPIC'.",
	errcode.UnknownModule:           "See the modules with 'wasmill module list' and a module's versions with 'wasmill module show NAME', or upload one with 'wasmill module push NAME FILE.wasm'.",
	errcode.UnknownView:             "See the views with 'wasmill view list', or create one with 'wasmill view create VIEW'.",
	errcode.UnknownQueue:            "See the queues with 'wasmill queue list', or create one with 'wasmill queue set QUEUE'.",
	errcode.UnknownDerivation:       "See the derivations with 'wasmill derive list', or create one with 'wasmill derive create DERIVATION'.",
	errcode.TransactionalIDNotFound: "See the transactional ids with 'wasmill transaction list'.",
	errcode.NotLeaderOrFollower:     "Retry shortly. " + LostLeader,
	errcode.StorageFailed:           DamagedLog,
	errcode.DiskFull:                "These commands free space on a full disk: 'wasmill topic delete TOPIC', and 'wasmill topic alter TOPIC' with --config retention.bytes=BYTES, which takes effect shortly.",
	errcode.MessageTooLarge:         "The topic's limit is its max.message.bytes: 'wasmill topic alter TOPIC' with --config max.message.bytes=BYTES raises it.",
	errcode.InvalidTimestamp:        "Timestamps are Unix milliseconds. The topic's message.timestamp.before.max.ms and message.timestamp.after.max.ms limit their distance from the broker's clock. Change them with 'wasmill topic alter TOPIC' and --config.",
	errcode.RecordListTooLarge:      "Lower --batch-bytes, or raise --max-body-bytes of 'wasmill serve'.",
	errcode.InvalidConfig:           "See every key and its value with 'wasmill topic describe TOPIC'.",
	errcode.TopicAlreadyExists:      "Use --if-absent to ignore an existing topic. To change the topic, use 'wasmill topic alter TOPIC'.",
	errcode.InvalidPartitions:       "See the partition count with 'wasmill topic describe TOPIC'; --partitions can only increase it.",
	errcode.ViewReadOnly:            "A view can only be read, by consumers, queues and sinks. 'wasmill view get VIEW' shows its topic, and the stages to repeat in a derivation or another view.",
	errcode.ModuleInUse:             "Find the references to it with 'wasmill pipeline list', 'wasmill view list' and 'wasmill derive list'.",
	errcode.InvalidPipeline:         "To try the stages without a cluster, put them in a manifest and run 'wasmill test' with -f FILE. 'wasmill module test MODULE' runs any single module except join.",
	errcode.Overloaded:              "Retry shortly. 'wasmill status' shows modules that keep failing. If request memory is exhausted, raise --max-in-flight-bytes of 'wasmill serve'.",
	errcode.TableUnavailable:        "See the state of the table with 'wasmill table list', then retry.",
	errcode.VersionConflict:         "Review the current version with the 'get' subcommand, then retry with that version in --if-version.",
}

// DamagedLog is also for records that cannot be read; to the producer of a broken batch, which has the same
// code, it does not apply.
const DamagedLog = "On the broker's machine 'wasmill log verify TOPIC/PARTITION' shows which file is damaged and where."

// accessHint says what to do about refused credentials, permissions and certificates.
func accessHint(err error) string {
	var alert *net.OpError
	switch {
	case HasStatus(err, http.StatusUnauthorized):
		return "Run 'wasmill login', or set WASMILL_TOKEN or --token-file. " +
			"A stored token is sent only to the servers that 'wasmill context list' shows for it."
	case HasStatus(err, http.StatusForbidden):
		return "See your identity with 'wasmill whoami'. An administrator can give access with 'wasmill acl grant'."
	case errors.As(err, new(x509.UnknownAuthorityError)):
		return "Specify the CA that signed the broker's certificate with --ca FILE or WASMILL_CA."
	case errors.As(err, new(*tls.CertificateVerificationError)):
		return "Check that the broker's certificate is current and names the host in --server."
	case errors.As(err, new(tls.RecordHeaderError)):
		return "The server does not use TLS on this port. Check the scheme and port in --server."
	case errors.As(err, &alert) && alert.Op == "remote error" && strings.Contains(alert.Err.Error(), "certificate"):
		return "The broker requires a client certificate from a CA that it trusts. Specify --client-cert and --client-key."
	}
	return ""
}

// PipelineHint is for a topic without a pipeline, whose code is that of everything that is not found.
func PipelineHint(topic string, err error) error {
	if !client.IsCode(err, errcode.NotFound) {
		return err
	}
	return Hinted(err, "Set one with 'wasmill pipeline set "+topic+" --stage MODULE'.")
}

const LostLeader = "Start any missing brokers; 'wasmill cluster status' lists them. " +
	"If they are lost for good, 'wasmill recover --help' explains how to continue with the surviving brokers."
