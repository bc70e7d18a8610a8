package webrtc

import (
	"testing"

	"github.com/pion/dtls/v3/pkg/crypto/ciphersuite"
	"github.com/pion/dtls/v3/pkg/protocol"
	"github.com/pion/dtls/v3/pkg/protocol/recordlayer"
	"github.com/pion/srtp/v3"

	"shoal/internal/testkit/assert"
)

// BenchmarkCiphers encrypts packets of 1,200 bytes. Run it with GODEBUG=cpu.all=off to see the cost
// without AES, SHA or vector instructions.
func BenchmarkCiphers(b *testing.B) {
	const size = 1200
	run := func(name string, setupErr error, encrypt func() ([]byte, error)) {
		b.Run(name, func(b *testing.B) {
			assert.NoError(b, setupErr)
			b.SetBytes(size)
			for b.Loop() {
				_, err := encrypt()
				assert.NoError(b, err)
			}
		})
	}
	key, packet, out := make([]byte, 32), make([]byte, size), make([]byte, 2*size)
	packet[0] = 0x80
	for _, profile := range []srtp.ProtectionProfile{
		srtp.ProtectionProfileAes128CmHmacSha1_80, srtp.ProtectionProfileAeadAes128Gcm, srtp.ProtectionProfileAeadAes256Gcm,
	} {
		keyLen, _ := profile.KeyLen()
		saltLen, _ := profile.SaltLen()
		session, err := srtp.CreateContext(key[:keyLen], key[:saltLen], profile)
		run(profile.String(), err, func() ([]byte, error) { return session.EncryptRTP(out, packet, nil) })
	}
	record := &recordlayer.RecordLayer{Header: recordlayer.Header{Version: protocol.Version1_2, ContentType: protocol.ContentTypeApplicationData}}
	gcm, err := ciphersuite.NewGCM(key[:16], key[:4], key[:16], key[:4])
	run("DTLS_AES_128_GCM", err, func() ([]byte, error) { return gcm.Encrypt(record, packet) })
	chacha, err := ciphersuite.NewChaCha20Poly1305(key, key[:12], key, key[:12])
	run("DTLS_CHACHA20_POLY1305", err, func() ([]byte, error) { return chacha.Encrypt(record, packet) })
}
