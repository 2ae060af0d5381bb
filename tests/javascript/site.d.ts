// What the site's scripts share. The older ones have no types, so nothing is known about the members.
declare var ConsensusLab: any;
declare var CodeMirror: any;
