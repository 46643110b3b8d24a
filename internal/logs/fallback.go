package logs

import (
	"io"
	"os"
)

// Fallback is a LogOutput that the program has not chosen. So the program may still set Logger or Slog, which take its place.
type Fallback func(line []byte)

func (f Fallback) Write(line []byte) (int, error) {
	f(line)
	return len(line), nil
}

// IsChosen reports whether the program has set this LogOutput.
func IsChosen(output io.Writer) bool {
	_, isFallback := output.(Fallback)
	return output != nil && !isFallback
}

// OrFallback returns the LogOutput of a layer. A Fallback of the layer below replaces the default.
func OrFallback(output, below io.Writer) io.Writer {
	isDefault := output == nil || output == io.Writer(os.Stderr)
	if fallback, ok := below.(Fallback); ok && isDefault {
		return fallback
	}
	return output
}
