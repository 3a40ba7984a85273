# Queries PostgreSQL for each request. GET /version returns the line that each deploy changes.
use strict;
use warnings;
use DBI;
use IO::Socket::INET;

my $version = 'first';
die "This release is broken.\n" if $version =~ /^broken/;

$SIG{TERM} = $SIG{INT} = sub { exit 0 };
$SIG{PIPE} = 'IGNORE';

my $database;
sub query {
    $database ||= DBI->connect('dbi:Pg:host=db;dbname=shop', 'shop', 'only-for-the-bench', { PrintError => 0 });
    my ($page) = $database ? $database->selectrow_array("SELECT repeat('a line of the page ', 50)") : ();
    undef $database unless defined $page;
    return $page;
}

my $server = IO::Socket::INET->new(LocalPort => 8000, Listen => 512, ReuseAddr => 1) or die "listen: $!";
while (my $client = $server->accept) {
    my $request = <$client> // next;
    while (defined(my $line = <$client>)) {
        last if $line =~ /^\r?\n$/;
    }
    my $page = query();
    my $status = defined $page ? '200 OK' : '500 Internal Server Error';
    my $body = $request =~ m{ /version } ? $version : $page // '';
    print {$client} "HTTP/1.1 $status\r\nContent-Length: " . length($body) . "\r\nConnection: close\r\n\r\n$body";
    close $client;
}
