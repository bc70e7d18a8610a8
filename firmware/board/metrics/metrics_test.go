package metrics

import (
	"maps"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/prometheus/client_golang/prometheus"
)

func TestCollector(t *testing.T) {
	const model = "firmware/devicetree/base/model"
	const stat = "  9000 10 500000 700  300 20 8388608 900 0 1000 1600"
	for name, tc := range map[string]struct {
		files map[string]string
		want  map[string]float64
	}{
		"no sensors": {},
		"Raspberry Pi on a weak supply": {
			map[string]string{
				"class/thermal/thermal_zone0/temp":                "61250",
				"class/hwmon/hwmon0/name":                         "cpu_thermal",
				"class/hwmon/hwmon1/name":                         "rpi_volt",
				"class/hwmon/hwmon1/in0_lcrit_alarm":              "1",
				"devices/platform/soc/soc:firmware/get_throttled": "50005",
				"block/mmcblk0/device/type":                       "SD",
				"block/mmcblk0/stat":                              stat,
				"block/zram0/stat":                                stat,
			},
			map[string]float64{"temperature_celsius": 61.25, "undervoltage": 1, "throttled": 1, "written_bytes_total": 4 << 30},
		},
		"Debian's kernel, cool": {
			map[string]string{model: "Raspberry Pi 4", "class/thermal/thermal_zone0/temp": "79000"},
			map[string]float64{"temperature_celsius": 79, "throttled": 0},
		},
		"Debian's kernel, hot": {
			map[string]string{model: "Raspberry Pi 4", "class/thermal/thermal_zone0/temp": "81000"},
			map[string]float64{"temperature_celsius": 81, "throttled": 1},
		},
		"mainline kernel with the voltage sensor": {
			map[string]string{
				model: "Raspberry Pi 4", "class/thermal/thermal_zone0/temp": "50000",
				"class/hwmon/hwmon1/name": "rpi_volt", "class/hwmon/hwmon1/in0_lcrit_alarm": "1",
			},
			map[string]float64{"temperature_celsius": 50, "undervoltage": 1, "throttled": 1},
		},
		"Pi 5 with Raspberry Pi OS": {
			map[string]string{
				model: "Raspberry Pi 5 Model B Rev 1.1\x00", "class/thermal/thermal_zone0/temp": "52350",
				"class/thermal/cooling_device0/type": "pwm-fan", "class/thermal/cooling_device0/cur_state": "1",
				"class/hwmon/hwmon0/name": "cpu_thermal", "class/hwmon/hwmon1/name": "rp1_adc", "class/hwmon/hwmon2/name": "pwmfan",
				"class/hwmon/hwmon3/name": "rpi_volt", "class/hwmon/hwmon3/in0_lcrit_alarm": "0",
			},
			map[string]float64{"temperature_celsius": 52.35, "undervoltage": 0, "throttled": 0},
		},
		"throttled only in the past": {
			map[string]string{"devices/platform/soc/soc:firmware/get_throttled": "e0000"},
			map[string]float64{"throttled": 0},
		},
		"two CPU clusters and a broken sensor": {
			map[string]string{
				"class/thermal/thermal_zone0/temp":        "88000",
				"class/thermal/thermal_zone1/temp":        "40000",
				"class/thermal/thermal_zone2/temp":        "",
				"class/thermal/cooling_device0/type":      "cpufreq-cpu0",
				"class/thermal/cooling_device0/cur_state": "2",
				"class/thermal/cooling_device1/type":      "cpufreq-cpu4",
				"class/thermal/cooling_device1/cur_state": "0",
			},
			map[string]float64{"temperature_celsius": 88, "throttled": 1},
		},
		"a running fan": {files: map[string]string{
			"class/thermal/cooling_device0/type":      "pwm-fan",
			"class/thermal/cooling_device0/cur_state": "3",
		}},
	} {
		root := fstest.MapFS{}
		for file, value := range tc.files {
			root["sys/"+file] = &fstest.MapFile{Data: []byte(value + "\n")}
		}
		registry := prometheus.NewPedanticRegistry()
		registry.MustRegister(Collector{root})
		families, err := registry.Gather()
		got := map[string]float64{}
		for _, f := range families {
			for _, m := range f.GetMetric() {
				got[strings.TrimPrefix(f.GetName(), "shoal_board_")] += m.GetGauge().GetValue() + m.GetCounter().GetValue()
			}
		}
		delete(got, "clock_synchronized") // depends on the test machine
		if err != nil || !maps.Equal(got, tc.want) {
			t.Errorf("%s: got %v, %v; want %v", name, got, err, tc.want)
		}
	}
}
