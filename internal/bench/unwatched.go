package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
)

// unwatchedVideoKbps gives 3 Mbit/s with the clip's audio.
const unwatchedVideoKbps = 2900

// nginxRTMPModule is where Debian's libnginx-mod-rtmp installs the module.
const nginxRTMPModule = "/usr/lib/nginx/modules/ngx_rtmp_module.so"

// nginxRTMPConf runs one process that records each stream and segments it for HLS.
const nginxRTMPConf = `load_module %[1]s;
daemon off;
master_process off;
pid %[2]s/nginx.pid;
events {}
rtmp {
  access_log off;
  server {
    listen %[3]s;
    application live {
      live on;
      record all;
      record_path %[2]s;
      hls on;
      hls_path %[2]s/hls;
      hls_fragment 2s;
    }
  }
}
`

var rtmpProtocol = ingestProtocol{
	section: "unwatched", listener: "rtmp",
	output: func(addr, key string) []string { return []string{"-f", "flv", "rtmp://" + addr + "/live/" + key} },
}

// unwatched compares a whole node that records one stream without viewers with nginx-rtmp.
func (b *bench) unwatched(ctx context.Context) (err error) {
	clip, err := b.clipFile(ctx, unwatchedVideoKbps)
	if err != nil {
		return err
	}
	n, err := b.launch(ctx, nodeSpec{streamCount: 1, replay: true})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, n.stop()) }()
	shoal := &ingestServer{name: "node", node: n, addr: n.rtmp, playlist: live.playlist}

	dir, err := os.MkdirTemp(b.dir, "nginx-rtmp-")
	if err != nil {
		return err
	}
	nginx := &ingestServer{name: "nginx-rtmp", node: &node{log: filepath.Join(dir, "error.log"), lives: n.lives}}
	if err := freeAddresses(&nginx.addr); err != nil {
		return err
	}
	config := fmt.Sprintf(nginxRTMPConf, nginxRTMPModule, dir, nginx.addr)
	command := []string{"nginx", "-e", nginx.log, "-c"}
	if err := b.startServer(ctx, nginx.node, command, filepath.Join(dir, "nginx.conf"), config, nginx.addr); err != nil {
		return err
	}
	defer nginx.stop() //nolint:errcheck // its exit status does not affect the measurement

	if err := rtmpProtocol.measure(ctx, b, clip, []*ingestServer{shoal, nginx}); err != nil {
		return err
	}
	key := streamKey(n.lives[0])
	for _, file := range []string{key + ".flv", "hls/" + key + ".m3u8"} {
		if _, err := os.Stat(filepath.Join(dir, file)); err != nil {
			return errors.Join(fmt.Errorf("nginx-rtmp did not record and segment: %w", err), nginx.logTail())
		}
	}
	// A figure's fields are its section, name, value, unit, upper limit (0 for none) and note.
	return b.report.add(
		figure{
			"unwatched", "CPU, node", 100 * shoal.usage.Cores(), "% of a core", 0,
			fmt.Sprintf("other programs %.0f %%", 100*shoal.usage.OtherCPU),
		},
		figure{"unwatched", "CPU, nginx-rtmp", 100 * nginx.usage.Cores(), "% of a core", 0, ""},
		figure{
			"unwatched", "CPU ratio of node to nginx-rtmp", shoal.usage.Cores() / nginx.usage.Cores(), "times", 1.4,
			"both segment for HLS and record; same stream, at the same time",
		})
}
