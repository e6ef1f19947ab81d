package cli

import (
	"github.com/wasmill/wasmill/core/errcode"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// nextCommands say which command to run after a refusal. The broker's own text says what is wrong, and
// what to do in terms of its API.
var nextCommands = map[errcode.Code]string{
	errcode.UnknownTopicOrPartition: "See the topics with 'wasmill topic list', or make one with 'wasmill topic create TOPIC'.",
	errcode.UnknownModule:           "See the modules with 'wasmill module list' and one's versions with 'wasmill module show NAME', or upload one with 'wasmill module push NAME FILE.wasm'.",
	errcode.UnknownView:             "See the views with 'wasmill view list', or make one with 'wasmill view create VIEW'.",
	errcode.UnknownQueue:            "See the queues with 'wasmill queue list', or make one with 'wasmill queue set QUEUE'.",
	errcode.UnknownDerivation:       "See the derivations with 'wasmill derive list', or make one with 'wasmill derive create DERIVATION'.",
	errcode.TransactionalIDNotFound: "See the transactional ids with 'wasmill transaction list'.",
	errcode.StorageFailed:           damagedLog,
	errcode.DiskFull:                "Both work on a full disk: 'wasmill topic delete TOPIC', and 'wasmill topic alter TOPIC' with --config retention.bytes=BYTES, which takes effect in a moment.",
	errcode.MessageTooLarge:         "The topic's limit is its max.message.bytes: 'wasmill topic alter TOPIC' with --config max.message.bytes=BYTES raises it.",
	errcode.InvalidTimestamp:        "Timestamps count milliseconds since 1970. How far they may lie from the clock is message.timestamp.before.max.ms and message.timestamp.after.max.ms of the topic: 'wasmill topic alter TOPIC' with --config.",
	errcode.RecordListTooLarge:      "Send less at once with --batch-bytes, or let the broker take more: 'wasmill serve' has --max-body-bytes.",
	errcode.InvalidConfig:           "See every key and its value with 'wasmill topic describe TOPIC'.",
	errcode.TopicAlreadyExists:      "With --if-absent that is no failure. To change it, use 'wasmill topic alter TOPIC'.",
	errcode.InvalidPartitions:       "See how many there are with 'wasmill topic describe TOPIC'; --partitions may only raise that.",
	errcode.ViewReadOnly:            "See which topic is behind it with 'wasmill view list', and write to that.",
	errcode.ModuleInUse:             "See who uses it with 'wasmill pipeline list', 'wasmill view list' and 'wasmill derive list'.",
	errcode.InvalidPipeline:         "Try the module out with 'wasmill module test MODULE', with the same --config and --on-error.",
	errcode.Overloaded:              "Try again in a moment. 'wasmill status' shows modules that keep failing; if it is memory, 'wasmill serve' has --max-in-flight-bytes.",
	errcode.VersionConflict:         "Look at the version in force with the same command's 'get', then decide anew and name that version with --if-version.",
}

// damagedLog is also for records that cannot be read; to the producer of a broken batch, which has the same
// code, it does not apply.
const damagedLog = "On the broker's machine 'wasmill log verify TOPIC/PARTITION' shows which file is damaged and where."

// pipelineHint is for a topic without a pipeline, whose code is that of everything that is not found.
func pipelineHint(topic string, err error) error {
	if !client.IsCode(err, errcode.NotFound) {
		return err
	}
	return hinted{err, "Set one with 'wasmill pipeline set " + topic + " --stage MODULE'."}
}
