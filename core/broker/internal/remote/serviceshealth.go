package remote

// Services for the metadata lease and for readiness. Brokers know them from metadata.OperationsVersion on.
const (
	ServiceApply   uint8 = 48 + iota // wait until a metadata change is in force: a change as JSON, no response
	ServiceExpired                   // whether a broker's lease has expired: an expiryQuery as JSON; a byte, or none
	ServiceLagging                   // the replicas of the asking broker that are not in sync: a lagReport as JSON
)
