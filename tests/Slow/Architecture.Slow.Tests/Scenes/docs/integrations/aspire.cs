global using Aspire.Hosting;
global using static Scene;

static class Scene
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
