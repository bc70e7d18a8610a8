package app_test

import "shoal/internal/catalog"

var streamFaults = []fault{
	{check: "source", name: "encoder is unplugged", reason: "source_lost", arrange: func(s *checkSite) scene {
		stream, key := s.newPermanentStream(catalog.Public)
		c := s.newCable(s.node.Addr("rtmp").String())
		s.encoderOn(c.address, key)
		return c.cutScene(stream)
	}},
}
