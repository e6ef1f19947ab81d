package modules

import (
	"crypto/ed25519"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/cmdline"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/textfile"
	"github.com/wasmill/wasmill/wasm/javascript"
	"github.com/wasmill/wasmill/wasm/module/signature"
)

const pemPrivateKey, pemPublicKey = "PRIVATE KEY", "PUBLIC KEY"

func (a commands) moduleKeygen() *cobra.Command {
	return &cobra.Command{
		Use:   "keygen PREFIX",
		Short: "Create a key pair for signing modules",
		Long: `Create an Ed25519 key pair for signing modules. PREFIX.key is the private key. PREFIX.pub is the public key
for 'wasmill serve --module-keys'. Existing files are never overwritten.`,
		Example: "  wasmill module keygen release",
		Args:    cmdline.Args(1, 1),
		RunE: func(_ *cobra.Command, given []string) error {
			private, public := given[0]+".key", given[0]+".pub"
			if err := writeKeyPair(private, public); err != nil {
				return err
			}
			a.Say("Created %s and %s. Require signatures with 'wasmill serve --module-keys %[2]s'.", private, public)
			return nil
		},
	}
}

func writeKeyPair(privateFile, publicFile string) error {
	public, private, err := ed25519.GenerateKey(nil)
	if err != nil {
		return err
	}
	privateDER, err := x509.MarshalPKCS8PrivateKey(private)
	if err != nil {
		return err
	}
	publicDER, err := x509.MarshalPKIXPublicKey(public)
	if err != nil {
		return err
	}
	if err := createPEM(privateFile, pemPrivateKey, privateDER, 0o600); err != nil {
		return err
	}
	if err := createPEM(publicFile, pemPublicKey, publicDER, 0o644); err != nil {
		return errors.Join(err, os.Remove(privateFile))
	}
	return nil
}

// createPEM writes a file that must not exist yet.
func createPEM(file, kind string, der []byte, mode os.FileMode) error {
	f, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	if err := errors.Join(pem.Encode(f, &pem.Block{Type: kind, Bytes: der}), f.Sync(), f.Close()); err != nil {
		return errors.Join(err, os.Remove(file))
	}
	return nil
}

func (a commands) moduleSign() *cobra.Command {
	var keyFile, out string
	cmd := &cobra.Command{
		Use:   "sign FILE --sign-key KEY",
		Short: "Sign a module file",
		Long: `Sign a .wasm file, or build a script into a module and sign that. The result is an ordinary module that
anyone can upload. Signatures by other keys are kept. This command needs no broker.`,
		Example: "  wasmill module sign redact.wasm --sign-key release.key --output signed/redact.wasm",
		Args:    cmdline.Args(1, 1),
		RunE: func(cmd *cobra.Command, given []string) error {
			if keyFile == "" {
				return exit.Usagef(cmd, "specify the private key with --sign-key")
			}
			name, code, err := moduleToPush(cmd, given, "")
			if err != nil {
				return err
			}
			if code, err = signModule(cmd, keyFile, name, code, isScript(given[0])); err != nil {
				return err
			}
			if out == "" {
				out = withoutExtension(given[0]) + ".signed.wasm"
			}
			if err := os.WriteFile(out, code, 0o644); err != nil {
				return err
			}
			a.Say("Signed. Upload it with 'wasmill module push %s %s'.", name, out)
			return nil
		},
	}
	signKeyFlag(cmd, &keyFile)
	cmd.Flags().StringVarP(&out, "output", "o", "", "output file (default: FILE with the extension .signed.wasm)")
	return cmd
}

func signKeyFlag(cmd *cobra.Command, file *string) {
	cmd.Flags().StringVar(file, "sign-key", "", "PEM `file` with the Ed25519 private key to sign the module with")
}

// signModule returns a signed WebAssembly module. A script is built first, as the broker would build it.
func signModule(cmd *cobra.Command, keyFile, name string, code []byte, script bool) ([]byte, error) {
	key, err := ReadSigningKey(keyFile)
	if err != nil {
		return nil, exit.Usagef(cmd, "--sign-key: %w", err)
	}
	if script {
		code, err = javascript.Module(name+".js", code)
	}
	if err == nil {
		code, err = signature.Sign(code, key)
	}
	if err != nil {
		return nil, exit.Usagef(cmd, "cannot sign module %q: %w", name, err)
	}
	return code, nil
}

func ReadSigningKey(file string) (ed25519.PrivateKey, error) {
	text, err := textfile.Read(file)
	if err != nil {
		return nil, err
	}
	if block, _ := pem.Decode(text); block != nil && block.Type == pemPrivateKey {
		parsed, _ := x509.ParsePKCS8PrivateKey(block.Bytes) // reported below
		if key, ok := parsed.(ed25519.PrivateKey); ok {
			return key, nil
		}
	}
	return nil, fmt.Errorf("%s is not an unencrypted Ed25519 private key; create one with 'wasmill module keygen'", file)
}
