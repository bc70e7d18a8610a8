-- The kind, subject, item and version from which 0.5.0 computed its fingerprints. Never edit this file.
SELECT 'stream key', * FROM (SELECT v.uuid, '', l.key FROM live l CROSS JOIN video v ON v.id = l.video_id WHERE l.key <> '')
UNION ALL
SELECT 'link', * FROM (SELECT v.uuid, c.name, c.value ->> 'key' FROM stream_config c CROSS JOIN video v ON v.id = c.video_id WHERE c.name IN ('control', 'captions'))
UNION ALL
SELECT 'interpreter', * FROM (SELECT v.uuid, '', l.value ->> 'key' FROM stream_config c CROSS JOIN video v ON v.id = c.video_id, json_each(c.value, '$.languages') l WHERE c.name = 'languages')
UNION ALL
SELECT 'presenter', * FROM (SELECT v.uuid, c.value ->> 'name', c.value ->> 'password' FROM stream_config c CROSS JOIN video v ON v.id = c.video_id WHERE c.name GLOB 'presenter/*')
UNION ALL
SELECT 'restream', * FROM (SELECT v.uuid, t.value ->> 'id', json_extract(t.value, '$.url', '$.key') FROM stream_config c CROSS JOIN video v ON v.id = c.video_id, json_each(c.value, '$.targets') t WHERE c.name IN ('restream', 'restream-accounts') AND NOT t.value ->> 'paused')
UNION ALL
SELECT 'source', * FROM (SELECT v.uuid, c.name, json_extract(c.value, '$.url', '$.audio', '$.video') FROM stream_config c CROSS JOIN video v ON v.id = c.video_id WHERE c.name IN ('pull', 'capture'))
UNION ALL
SELECT 'source audio', * FROM (SELECT v.uuid, '', json_extract(c.value, '$.url', '$.sound.device') FROM stream_config c CROSS JOIN video v ON v.id = c.video_id WHERE c.name = 'pull' AND c.value ->> 'mute' IS NOT TRUE)
UNION ALL
SELECT 'webhook', * FROM (SELECT id, url, secret FROM webhook WHERE enabled)
UNION ALL
SELECT 'relay', * FROM (SELECT c.name, r.value ->> 'id', '' FROM site_config c, json_each(c.value, '$.relays') r WHERE c.name = 'relays')
UNION ALL
SELECT 'publishing account', * FROM (SELECT id, '', '' FROM publishing_destination WHERE value ->> 'disconnected' IS NULL)
UNION ALL
SELECT 'API token', * FROM (SELECT user_id, access, '' FROM api_token CROSS JOIN token USING (id))
UNION ALL
SELECT 'invitation', * FROM (SELECT c.name, l.value ->> 'id', '' FROM site_config c, json_each(c.value) l WHERE c.name GLOB 'crew-links/*')
UNION ALL
SELECT 'crew', * FROM (SELECT u.name, m.channel_id, m.id FROM crew m JOIN user u ON u.id = m.user_id)
UNION ALL
SELECT 'user', * FROM (SELECT name, '', id FROM user WHERE NOT blocked ORDER BY id DESC)
UNION ALL
SELECT 'administrator', * FROM (SELECT name, '', id FROM user WHERE role = 0 ORDER BY id DESC)
UNION ALL
SELECT 'moderator', * FROM (SELECT name, '', id FROM user WHERE role <= 1)
UNION ALL
SELECT 'password', * FROM (SELECT name, '', password FROM user)
