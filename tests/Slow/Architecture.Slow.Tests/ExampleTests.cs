using System.Collections;
using Coordination.Server.Configuration;

namespace Coordination.Architecture.Tests;

[Trait("Category", "Gate")]
public sealed class ExampleTests
{
    public static TheoryData<string> Pages =>
    [
        "README.md",
        .. Repository.Files("*.md", "docs", "samples", "src", "tests", "bench", "eng").Where(static page => Examples.Current.On(page).Length > 0),
    ];

    [Theory]
    [MemberData(nameof(Pages))]
    public void The_examples_on_each_documentation_page_compile(string page)
    {
        Assert.NotEmpty(Examples.Current.On(page));
        Rule.HasNoViolations(Examples.Current.Failures(page).Select(Examples.Describe));
    }

    [Fact]
    public void The_sample_configuration_file_causes_no_warning() =>
        Assert.Empty(ServerConfiguration.Read(Path.Combine(Repository.Root, "conf/zoo.cfg"), [], new Hashtable()).Warnings);
}
