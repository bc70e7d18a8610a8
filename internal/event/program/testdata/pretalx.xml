<?xml version='1.0' encoding='utf-8' ?>
<!-- Invented data in the layout of pretalx's export. -->
<schedule>
    <generator name="pretalx" version="2024.3.1" />
    <version>1.2</version>
    <conference>
        <acronym>demo</acronym>
        <title>Demo days</title>
        <start>2030-05-17</start>
        <timeslot_duration>00:05</timeslot_duration>
        <time_zone_name>Europe/Berlin</time_zone_name>
    </conference>
    <day index='1' date='2030-05-17' start='2030-05-17T04:00:00+02:00' end='2030-05-18T03:59:00+02:00'>
        <room name='Main hall' guid='None'>
            <event guid='00000000-0000-5000-8000-000000000001' id='1'>
                <date>2030-05-17T09:30:00+02:00</date>
                <start>09:30</start>
                <duration>00:30</duration>
                <room>Main hall</room>
                <recording><license></license><optout>false</optout></recording>
                <title>Opening &amp; welcome</title>
                <subtitle></subtitle>
                <persons>
                    <person id='1'>Programme committee</person><person id='2'>&#201;quipe vidéo</person>
                </persons>
                <links></links>
            </event>
            <event guid='00000000-0000-5000-8000-000000000002' id='2'>
                <date>2030-05-17T10:00:00+02:00</date>
                <start>10:00</start>
                <duration>00:45</duration>
                <room>Main hall</room>
                <recording><license></license><optout>false</optout></recording>
                <title>What the &lt;video&gt; element can do</title>
                <subtitle></subtitle>
                <persons>
                    <person id='3'>Web working group</person>
                </persons>
                <links></links>
            </event>
            <event guid='00000000-0000-5000-8000-000000000003' id='3'>
                <date>2030-05-17T11:00:00+02:00</date>
                <start>11:00</start>
                <duration>00:30</duration>
                <room>Main hall</room>
                <recording><license></license><optout>true</optout></recording>
                <title>Incident stories</title>
                <subtitle></subtitle>
                <persons>
                    
                </persons>
                <links></links>
            </event>
            <event guid='00000000-0000-5000-8000-000000000004' id='4'>
                <date>2030-05-17T11:30:00+02:00</date>
                <start>11:30</start>
                <duration>01:00</duration>
                <room>Main hall</room>
                <recording><license></license><optout>false</optout></recording>
                <title>Radio on a small board</title>
                <subtitle></subtitle>
                <persons>
                    
                </persons>
                <links></links>
            </event>
        </room>
        <room name='Workshop' guid='None'>
            <event guid='00000000-0000-5000-8000-000000000005' id='5'>
                <date>2030-05-17T10:00:00+02:00</date>
                <start>10:00</start>
                <duration>1:02:00</duration>
                <room>Workshop</room>
                <recording><license></license><optout>false</optout></recording>
                <title>Hackathon</title>
                <subtitle></subtitle>
                <persons>
                    
                </persons>
                <links></links>
            </event>
        </room>
    </day>
</schedule>
