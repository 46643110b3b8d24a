package hooks

import (
	"encoding/json"
	"regexp"
	"strings"
	"time"

	"github.com/swimguard/memberlist/internal/version"
)

// object is an object of JSON.
type object = map[string]any

// The services count characters. These limits are in bytes, which are never fewer.
const (
	maxSlackText   = 3000 // of a section
	maxDiscordText = 2000
)

// slackInterval is Slack's rate limit. Slack may accept a faster message, and never show it.
const slackInterval = time.Second

// discordUserAgent has the form without which Discord may block a request.
func discordUserAgent() string {
	return "DiscordBot (https://github.com/swimguard/memberlist, " + version.String() + ")"
}

var (
	// slackEscaper keeps Slack from reading mentions and links, which stand between < and >.
	slackEscaper = strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;")
	cutEntity    = regexp.MustCompile(`&\w*…$`)
)

// slackBody is a message for an incoming webhook. Slack shows the block in the channel, and the text in notifications.
func slackBody(e *Event) ([]byte, error) {
	text := cutEntity.ReplaceAllString(shorten(slackEscaper.Replace(e.summary()), maxSlackText), "…")
	return json.Marshal(object{
		"text": text, "mrkdwn": false, "unfurl_links": false, "unfurl_media": false,
		"blocks": []object{{"type": "section", "text": object{"type": "plain_text", "text": text, "emoji": false}}},
	})
}

// discordBody is a message in a block of code, because Discord has no other plain text.
func discordBody(e *Event) ([]byte, error) {
	const begin, end = "```\n", "\n```"
	text := shorten(strings.ReplaceAll(e.summary(), "`", `\x60`), maxDiscordText-len(begin+end))
	return json.Marshal(object{"content": begin + text + end, "allowed_mentions": object{"parse": []string{}}})
}
