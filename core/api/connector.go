package api

import (
	"encoding/json"
	"time"

	"github.com/wasmill/wasmill/core/api/settings"
)

// ConnectorKind is a way in which a cluster exchanges records with another system. It is also the resource type in
// ACLs.
type ConnectorKind string

// The kinds of connectors.
const (
	KindLink   ConnectorKind = "link"
	KindSink   ConnectorKind = "sink"
	KindSource ConnectorKind = "source"
)

// ConnectorState is the condition of a connector.
type ConnectorState string

// The states of a connector.
const (
	ConnectorRunning ConnectorState = "running"
	ConnectorPaused  ConnectorState = "paused"  // by a user
	ConnectorFailing ConnectorState = "failing" // it retries, and recovers when the cause is gone
	ConnectorHalted  ConnectorState = "halted"  // the cluster has paused it, and a user must resume it
)

// ConnectorInfo is the part of a description that links, sinks and sources share.
type ConnectorInfo struct {
	Kind    ConnectorKind  `json:"kind"`
	Name    string         `json:"name"`
	ID      uint64         `json:"id"` // Never reused.
	Version uint64         `json:"version"`
	State   ConnectorState `json:"state"`
	// The reason of the states failing and halted. In other states, a past error.
	LastError    string    `json:"last_error,omitempty"`
	LastErrorAt  time.Time `json:"last_error_at,omitzero"`
	ProblemSince time.Time `json:"problem_since,omitzero"` // When it halted or began to fail, if that is known.
	// Problems that do not stop it, such as records that were deleted before it read them.
	Warnings []string `json:"warnings,omitempty"`
	// The principal that stored the current version. The connector runs with its permissions.
	Creator string `json:"creator"`
	// The creator was deleted or lacks a permission, so the connector cannot run until someone stores it again.
	CreatorDenied bool     `json:"creator_denied,omitempty"`
	Reads         []string `json:"reads,omitempty"`   // Topics and views.
	Writes        []string `json:"writes,omitempty"`  // Topics.
	Secrets       []string `json:"secrets,omitempty"` // Names of secrets.
	// Brokers that did not report, and whose work the description lacks.
	Unreachable []string  `json:"unreachable_brokers,omitempty"`
	CreatedAt   time.Time `json:"created_at"`
	UpdatedAt   time.Time `json:"updated_at"`
}

// Connector describes a link, sink or source.
type Connector[Spec, Status any] struct {
	ConnectorInfo
	// The definition. Absent without the permission describe_configs.
	Spec   *Spec   `json:"spec,omitempty" schema:"object"`
	Status *Status `json:"status,omitempty" schema:"object"`
}

// AnyConnector describes a connector of any kind.
type AnyConnector = Connector[json.RawMessage, json.RawMessage]

// ConnectorList is the response to GET /v1/connectors.
type ConnectorList struct {
	Connectors []AnyConnector `json:"connectors"`
}

// ConnectorChange is the body of PATCH /v1/links/{link}, /v1/sinks/{sink} and /v1/sources/{source}.
type ConnectorChange struct {
	Paused *bool `json:"paused,omitempty"` // false also resumes a halted connector.
	// Only for a sink, and not together with paused. It also resumes a halted sink.
	Skip *SinkSkip `json:"skip,omitempty"`
}

// KafkaConnection says how to reach a Kafka or Wasmill cluster. It names secrets and contains no credentials.
type KafkaConnection struct {
	Brokers []string   `json:"brokers" manifest:"required" ref:"address" max:"64" label:"Bootstrap addresses" doc:"The bootstrap addresses of the remote cluster, as HOST:PORT."`
	TLS     *ClientTLS `json:"tls,omitempty" flag:"remote-tls" label:"TLS" doc:"Enables TLS, by default with the system's authorities."`
	SASL    *KafkaSASL `json:"sasl,omitempty" label:"SASL" doc:"The credentials for the remote cluster."`
}

// ClientTLS configures TLS for an outbound connection.
type ClientTLS struct {
	CA          string `json:"ca,omitempty" format:"pem" implied:"the system's authorities" flag:"remote-ca" label:"CA certificates" doc:"The PEM certificates to trust."`
	Certificate string `json:"certificate,omitempty" format:"pem" flag:"remote-cert" label:"Client certificate" doc:"The PEM certificate chain for mutual TLS."`
	KeySecret   string `json:"key_secret,omitempty" ref:"secret" flag:"remote-key-secret" doc:"The secret with the PEM private key of the client certificate."`
	ServerName  string `json:"server_name,omitempty" implied:"the host" flag:"remote-server-name" doc:"The name to verify in the remote certificate."`
}

// The values of KafkaSASL.Mechanism.
const (
	SASLPlain       = "PLAIN"
	SASLScramSHA256 = "SCRAM-SHA-256"
	SASLScramSHA512 = "SCRAM-SHA-512"
	SASLOAuthBearer = "OAUTHBEARER"
	SASLAWSMSKIAM   = "AWS_MSK_IAM"
)

// KafkaSASL are the credentials for a Kafka cluster.
type KafkaSASL struct {
	Mechanism      string `json:"mechanism" manifest:"required" enum:"PLAIN SCRAM-SHA-256 SCRAM-SHA-512 OAUTHBEARER AWS_MSK_IAM" flag:"sasl-mechanism" doc:"The SASL mechanism of the remote cluster."`
	User           string `json:"user,omitempty" flag:"sasl-user" doc:"The user in the remote cluster, for PLAIN and SCRAM."`
	PasswordSecret string `json:"password_secret,omitempty" ref:"secret" flag:"sasl-password-secret" doc:"The secret with the password of the SASL user."`

	OAuth *KafkaOAuth `json:"oauth,omitempty" label:"OAuth" doc:"The client credentials for OAUTHBEARER."`
	AWS   *KafkaAWS   `json:"aws,omitempty" label:"AWS credentials" doc:"The credentials for AWS_MSK_IAM."`
}

// KafkaOAuth gets the tokens of the mechanism OAUTHBEARER.
type KafkaOAuth struct {
	OAuth2
	Extensions map[string]string `json:"extensions,omitempty" flag:"sasl-extension" doc:"The SASL extensions, such as 'logicalCluster' and 'identityPoolId' for Confluent Cloud."`
}

// KafkaAWS signs the logins of the mechanism AWS_MSK_IAM.
type KafkaAWS struct {
	AccessKeyID        string `json:"access_key_id,omitempty" flag:"msk-access-key-id" doc:"The access key id for Amazon MSK."`
	SecretKeySecret    string `json:"secret_key_secret,omitempty" ref:"secret" flag:"msk-secret-key-secret" doc:"The secret with the secret access key for Amazon MSK."`
	SessionTokenSecret string `json:"session_token_secret,omitempty" ref:"secret" flag:"msk-session-token-secret" doc:"The secret with the session token of temporary keys."`
	BrokerIdentity     bool   `json:"broker_identity,omitempty" flag:"msk-broker-identity" doc:"Use the broker's AWS identity instead of keys. The broker's '--allow-aws-identity' must list the link or sink."`
}

// Secrets returns the names of the secrets that t references. t may be nil.
func (t *ClientTLS) Secrets() []string {
	if t == nil || t.KeySecret == "" {
		return nil
	}
	return []string{t.KeySecret}
}

// Secrets returns the names of the secrets that c references.
func (c KafkaConnection) Secrets() (names []string) {
	for _, r := range settings.References(c) {
		if r.Kind == settings.Secret {
			names = append(names, r.Name)
		}
	}
	return names
}
