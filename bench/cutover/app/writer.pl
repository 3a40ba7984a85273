# Fills a directory with small files and one large file of random bytes. Then keeps overwriting
# blocks of 64 KiB at random offsets in the large file, at about 3 MiB per second.
use strict;
use warnings;
use Fcntl qw(O_RDWR O_CREAT SEEK_SET);

$SIG{TERM} = $SIG{INT} = sub { exit 0 };

my ($directory, $mib, $files) = @ARGV;
my ($block, $small) = (65536, 4096);
my $blocks = int(($mib * 1048576 - $files * $small) / $block);
open my $random, '<:raw', '/dev/urandom' or die "urandom: $!";

sub create {
    my ($name) = @_;
    sysopen my $file, "$directory/$name", O_RDWR | O_CREAT or die "$name: $!";
    return $file;
}

sub put {
    my ($file, $at, $length) = @_;
    sysread $random, my $bytes, $length or die "urandom: $!";
    sysseek $file, $at, SEEK_SET or die "seek: $!";
    syswrite $file, $bytes or die "write: $!";
}

my $large = create('data');
unless (-e "$directory/full") {
    for my $number (0 .. $files - 1) {
        my $group = int($number / 100);
        -d "$directory/$group" or mkdir "$directory/$group" or die "$group: $!";
        put(create("$group/$number"), 0, $small);
    }
    put($large, $block * $_, $block) for 0 .. $blocks - 1;
    create('full');
}
while (1) {
    put($large, $block * int(rand($blocks)), $block);
    select undef, undef, undef, 0.02;
}
