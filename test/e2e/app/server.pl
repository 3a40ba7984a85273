# A tiny web app with data, written in Perl because every Debian image includes it.
#   GET /release  returns the name of the release
#   POST /notes   appends a line to the notes
#   GET /notes    returns all notes
#   POST /late    like POST /notes, but waits until the server is stopped
#   GET /late     returns the number of those requests
#   GET /round    returns the variable ROUND
#   GET /peer     returns the request's host and the headers that identify the client
# With STORE=HOST:PORT, that server has the notes. With UNSYNCED, a note is confirmed before it is on the disk.
use strict;
use warnings;
use IO::Socket::INET;

my $notes = '/data/notes';
my @late;
$SIG{TERM} = $SIG{INT} = sub {
    for (@late) {
        append_note($_->{text});
        respond($_->{client}, '201 Created', "$_->{text}\n");
    }
    exit 0;
};
$SIG{PIPE} = 'IGNORE';

sub slurp {
    my ($path) = @_;
    open my $file, '<', $path or return '';
    local $/;
    return scalar <$file>;
}

sub append_note {
    my ($text) = @_;
    open my $file, '>>', $notes or die "$notes: $!";
    print {$file} "$text\n";
    $file->flush && $file->sync or die "$notes: $!" unless $ENV{UNSYNCED};
    close $file or die "$notes: $!";
}

sub respond {
    my ($client, $status, $body) = @_;
    print {$client} "HTTP/1.1 $status\r\nContent-Length: " . length($body) . "\r\nConnection: close\r\n\r\n$body";
    close $client;
}

my $server = IO::Socket::INET->new(LocalPort => 8000, Listen => 64, ReuseAddr => 1) or die "listen: $!";
while (my $client = $server->accept) {
    my $request = <$client> // next;
    my %headers;
    while (defined(my $line = <$client>)) {
        $line =~ s/\r?\n$//;
        last if $line eq '';
        $headers{lc $1} = $2 if $line =~ /^([^:]+):\s*(.*)$/;
    }
    my ($method, $path) = split / /, $request;
    my ($status, $body) = ('404 Not Found', "not found\n");
    if ($ENV{STORE} && $path eq '/notes') {
        read $client, my $text, $headers{'content-length'} || 0;
        my $store = IO::Socket::INET->new(PeerAddr => $ENV{STORE}, Timeout => 5);
        print {$store} "$method $path HTTP/1.1\r\nContent-Length: " . length($text) . "\r\n\r\n$text" if $store;
        my $reply = $store ? join '', <$store> : '';
        ($status, $body) = $reply =~ m{^HTTP/1.1 (.*?)\r\n.*?\r\n\r\n(.*)\z}s ? ($1, $2) : ('502 Bad Gateway', '');
    }
    elsif ($method eq 'POST' && $path eq '/notes') {
        read $client, my $text, $headers{'content-length'} || 0;
        append_note($text);
        ($status, $body) = ('201 Created', "$text\n");
    }
    elsif ($method eq 'POST' && $path eq '/late') {
        read $client, my $text, $headers{'content-length'} || 0;
        push @late, { client => $client, text => $text };
        next;
    }
    elsif ($path eq '/late')    { ($status, $body) = ('200 OK', scalar @late) }
    elsif ($path eq '/notes')   { ($status, $body) = ('200 OK', slurp($notes)) }
    elsif ($path eq '/release') { ($status, $body) = ('200 OK', slurp('/srv/release')) }
    elsif ($path eq '/round')   { ($status, $body) = ('200 OK', $ENV{ROUND} // '') }
    elsif ($path eq '/peer') {
        $status = '200 OK';
        $body = join '', map { "$_: " . ($headers{$_} // '') . "\n" } qw(host x-forwarded-for x-forwarded-proto x-real-ip);
    }
    respond($client, $status, $body);
}
