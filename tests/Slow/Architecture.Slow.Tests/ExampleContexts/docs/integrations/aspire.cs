global using Aspire.Hosting;
global using static ExampleContext;

static class ExampleContext
{
    public static string[] args => [];
}

namespace Projects
{
    sealed class Stock : IProjectMetadata
    {
        public string ProjectPath => "Stock.csproj";
    }
}
