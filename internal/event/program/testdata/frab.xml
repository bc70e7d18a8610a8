<?xml version='1.0' encoding='utf-8' ?>
<schedule>
<conference>
<title>Invented data in the layout of an early frab export, which has no date in its events</title>
<day_change>04:00</day_change>
</conference>
<day date='2030-05-17' index='1'>
<room name='Großer Saal'>
<event guid='a' id='1'>
<start>23:30</start>
<duration>00:45</duration>
<recording>
<license></license>
<optout></optout>
</recording>
<title>Später Vortrag</title>
</event>
<event guid='b' id='2'>
<start>00:30</start>
<duration>01:00</duration>
<recording>
<optout>true</optout>
</recording>
<title>Quiz</title>
</event>
</room>
<room name='Empty'>
</room>
</day>
</schedule>
