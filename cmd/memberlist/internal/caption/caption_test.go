package caption

import (
	"slices"
	"strings"
	"testing"
)

func TestShortNamesKeepWhatDiffers(t *testing.T) {
	for _, c := range []struct{ names, want string }{
		{"web-1 web-2", "web-1 web-2"},
		{"gke-production-default-pool-3f8a91c2-4x2k gke-production-default-pool-3f8a91c2-9qpd", "gke…4x2k gke…9qpd"},
		{"ip-10-0-1-23.eu-west-1.compute.internal ip-10-0-12-201.eu-west-1.compute.internal", "ip-10-0-1-23.eu… ip-10-0-12-201…"},
		{"aks-nodepool1-12345678-vmss000000 aks-nodepool1-12345678-vmss000001", "aks…vmss000000 aks…vmss000001"},
		{
			"aks-system-1234-vmss000000 aks-system-1234-vmss000001 aks-userpool-8765-vmss000000 aks-userpool-8765-vmss000001",
			"…system…vmss000000 …system…vmss000001 …userpool…vmss000000 …userpool…vmss000001",
		},
		{"checkout-service-7d9f8b6c5d-x2x4k checkout-service-7d9f8b6c5d-p8m2q", "checkout…x2x4k checkout…p8m2q"},
		{"0b1e5c7a-93d4-4f0e-8a61-2c9d7e5b3f10 e4a09d12-7c55-4b38-9f02-61d8a3c7b9e4", "0b1e5c7a-93d4… e4a09d12-7c55…"},
		{"productionwebserver0001 productionwebserver0002", "production…001 production…002"},
		{"größenwahnsinniger-1 größenwahnsinniger-2", "größenwahn…1 größenwahn…2"},
		{"the-same-long-name-twice the-same-long-name-twice", "the-same-long-name-twice the-same-long-name-twice"},
	} {
		if got := strings.Join(Shorten(strings.Fields(c.names), 16), " "); got != c.want {
			t.Errorf("%s: got %s, want %s", c.names, got, c.want)
		}
	}
}

func TestShortNamesStayDistinct(t *testing.T) {
	names := []string{""}
	for range 4 {
		for _, name := range slices.Clone(names) {
			names = append(names, name+"-nodepool01", name+"-nodepool02", name+"…")
		}
	}
	slices.Sort(names)
	names = slices.Compact(names)
	for _, width := range []int{0, 8, 16} {
		short := Shorten(names, width)
		slices.Sort(short)
		if len(slices.Compact(short)) != len(names) {
			t.Errorf("width %d gives two names the same label", width)
		}
	}
}
