package webhook

const (
	plainText = "text/plain; charset=utf-8"
	// maxHandshakeBytes is far more than Slack's tests of a URL need.
	maxHandshakeBytes = 4 << 10
)

// slackHandshake responds to the challenge of the Events API, and to the certificate check of slash commands.
func slackHandshake(body []byte) *Reply {
	switch {
	case len(body) > maxHandshakeBytes:
	case string(field(body, "type")) == "url_verification":
		return &Reply{ContentType: plainText, Body: string(field(body, "challenge"))}
	case isCertificateCheck(body):
		return &Reply{ContentType: plainText}
	}
	return nil
}

// isSlackProbe recognizes the certificate check, which Slack need not sign.
func isSlackProbe(r Request) bool {
	if !isForm(r.Headers) {
		return false
	}
	body, err := r.ReadBody(maxHandshakeBytes)
	return err == nil && isCertificateCheck(body)
}

func isCertificateCheck(body []byte) bool { return string(formField(body, "ssl_check")) == "1" }
