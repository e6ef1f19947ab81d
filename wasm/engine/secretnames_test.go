package engine

import "testing"

func TestSecretsAreFoundInAdaptedMetricNames(t *testing.T) {
	s := newSecrets([]string{"hunter2-0123456789abcdef", "Ab+Cd/Ef==", "--"})
	for name, want := range map[string]bool{
		"matches_hunter2_0123456789abcdef": true, "matches_hunter2_01": true, "matches_ab_cd_ef": true,
		"matches_email": false, "hunter": false,
	} {
		if s.inName(name) != want {
			t.Errorf("%s: want %v", name, want)
		}
	}
}
