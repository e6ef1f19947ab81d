package share

// For the external tests.
var FetchCode, AcknowledgeCode = fetchCode, acknowledgeCode

const MaxSessions, MaxPartitions, MaxSessionPartitions = maxSessions, maxPartitions, maxSessionPartitions
