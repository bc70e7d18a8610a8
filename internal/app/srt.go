package app

import (
	"context"

	"shoal/federation/rest"
	"shoal/ingest/srt"
)

// listenSRT is the protocol function for SRT ingest.
func listenSRT(ctx context.Context, n *core) (attachFunc, error) {
	if n.cfg.SRT == "" {
		return nil, nil
	}
	udp, err := n.listenUDP(ctx, "srt", n.cfg.SRT)
	if err != nil {
		return nil, err
	}
	return func(n *site) error {
		passphrase := string(n.cfg.SRTPassphrase)
		server, err := srt.New(udp, srt.Options{
			Passphrase: passphrase, Converter: n.converter, Log: n.log,
			Limiter: n.limiter("srt"),
		})
		if err != nil {
			return err
		}
		n.onClose(func() { _ = server.Close() })
		fields := []rest.Field{{Name: "url", Value: "srt://{addr}?streamid={key}"}, {Name: "streamid", Value: "{key}"}}
		if passphrase != "" {
			fields = append(fields, rest.Field{Name: "passphrase", Value: passphrase})
		}
		n.advertise("srt", "srt", fields...)
		n.serve(untilCanceled("srt", server.Run))
		return nil
	}, nil
}
